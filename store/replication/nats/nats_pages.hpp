// Reads the NATS monitoring pages, which are the only way to learn whether a server syncs each write.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "common/base/result.hpp"
#include "common/http/client.hpp"
#include "common/protocol/endpoint.hpp"
#include "store/replication/nats/nats_text.hpp"

namespace anel {

class NatsConnection;

/// Assumes that the monitoring port is the client port plus 4000, as with the defaults 4222 and 8222. TLS is optional.
/// Thread-safe.
class NatsPages {
public:
    /// @param ca  an optional CA file to trust in addition to the system's CAs
    /// @param connection  provides the servers' latency; must outlive this object
    NatsPages(std::string ca, const NatsConnection& connection) : http_{std::move(ca)}, connection_{connection} {}

    /// Reads `/jsz` and `/varz`, which takes at most a few seconds.
    /// @param server  its client address
    Result<ServerFacts> facts_of(const Endpoint& server);
    /// Returns the JSON text with which the server greets a new client, or nullopt if it is silent.
    [[nodiscard]] std::optional<std::string> greeting_of(const Endpoint& server) const;
    /// Reads `/healthz`, and the name from `/varz`.
    [[nodiscard]] ServerHealth health_of(const Endpoint& server);

private:
    [[nodiscard]] std::chrono::milliseconds timeout() const;
    Result<HttpResponse> fetch(const Endpoint& at, const char* path);
    /// Returns the page's body if its status is 200.
    Result<std::string> get(const Endpoint& at, const char* path);

    HttpClient http_;
    const NatsConnection& connection_;
    std::mutex mutex_;  ///< guards `with_tls_`, because the servers are queried in parallel
    std::set<std::string> with_tls_;
};

}  // namespace anel
