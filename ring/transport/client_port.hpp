// The port for clients. It refuses the requests that a client may not make with its key. It never waits
// for a client: if the send queue is full, the answer is dropped, and the client asks again.
#pragma once

#include "ring/transport/guard/public_port.hpp"

namespace anel {

class ClientPort : public PublicPort {
public:
    /// @param counters  must outlive the port
    ClientPort(zmq::context_t& context, const Endpoint& at, const Options& options, ClientCounters& counters,
               ClientKeys keys = {})
        : PublicPort{context, at, options, std::move(keys)}, counters_{counters} {}

    /// @return the next request that may go to the core; none: there is none in this cycle.
    [[nodiscard]] std::optional<ClientArrived> next();
    /// @return false: the client is gone, or does not read
    bool reply(const Connection& to, const ClientReply& reply);

private:
    /// Whether a request may go to the core. If not, it has been refused here.
    [[nodiscard]] bool admits(const Message& message);

    ClientCounters& counters_;
};

}  // namespace anel
