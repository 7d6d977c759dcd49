// The client port. It rejects requests that the client's key does not permit. It never blocks.
#pragma once

#include "ring/transport/guard/public_port.hpp"

namespace anel {

class ClientPort : public PublicPort {
public:
    /// @param counters  must outlive the port
    ClientPort(zmq::context_t& context, const Endpoint& at, const Options& options, ClientCounters& counters,
               ClientKeys keys = {})
        : PublicPort{context, at, options, std::move(keys)}, counters_{counters} {}

    /// Returns the next authorized request, or nullopt if there are no more in this cycle.
    [[nodiscard]] std::optional<ClientArrived> next();
    /// Returns false if the client has disconnected.
    bool reply(const Connection& to, const Reply& reply);

private:
    /// Returns whether the request may be passed to the core, and rejects it otherwise.
    [[nodiscard]] bool admits(const Message& message);

    ClientCounters& counters_;
};

}  // namespace anel
