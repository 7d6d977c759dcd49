// The monitoring pages of servers of NATS. Only these tell a node whether a server syncs each write.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/endpoint.hpp"
#include "common/result.hpp"
#include "ring/services/replicated/nats/nats_text.hpp"

namespace anel {

class NatsConnection;

/// The pages are assumed to be 4000 ports above the one for clients, as in the usual 4222 and 8222, with or without
/// TLS. For one thread at a time.
class NatsPages {
public:
    /// @param ca  the file of an authority that is trusted beside those of the system; may be empty
    /// @param connection  to the same servers, which knows how slow they are. It must outlive this object
    NatsPages(std::string ca, const NatsConnection& connection);
    ~NatsPages();

    /// Asks all at once, which takes some seconds at most. @param servers  where they take clients
    /// @return for each one its facts, or why they are not known
    [[nodiscard]] std::vector<Result<ServerFacts>> ask(const std::vector<Endpoint>& servers);

private:
    class Http;
    std::unique_ptr<Http> http_;
};

}  // namespace anel
