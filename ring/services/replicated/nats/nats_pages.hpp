// The monitoring pages of servers of NATS. Only these tell a node whether a server syncs each write.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "common/endpoint.hpp"
#include "common/result.hpp"
#include "ring/services/http/client.hpp"
#include "ring/services/replicated/nats/nats_text.hpp"

namespace anel {

class NatsConnection;

/// The pages are assumed to be 4000 ports above the one for clients, as in the usual 4222 and 8222, with or without
/// TLS. For one thread at a time.
class NatsPages {
public:
    /// @param ca  the file of an authority that is trusted beside those of the system; may be empty
    /// @param connection  to the same servers, which knows how slow they are. It must outlive this object
    NatsPages(std::string ca, const NatsConnection& connection) : http_{std::move(ca)}, connection_{connection} {}

    /// Asks all at once, which takes some seconds at most. @param servers  where they take clients
    /// @return for each one its facts, or why they are not known
    [[nodiscard]] std::vector<Result<ServerFacts>> ask(const std::vector<Endpoint>& servers);

private:
    [[nodiscard]] Result<ServerFacts> facts_of(const Endpoint& server);
    [[nodiscard]] Result<std::string> get(const Endpoint& at, const char* path);

    HttpClient http_;
    const NatsConnection& connection_;
    std::mutex mutex_;  ///< guards `with_tls_`, because ask() has a thread for each server
    std::set<std::string> with_tls_;
};

}  // namespace anel
