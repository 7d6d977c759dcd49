// Listens on a TCP port, so that we can look at each connection before libzmq gets it.
#pragma once

#include <cstdint>
#include <functional>
#include <thread>
#include <vector>

#include "common/base/descriptor.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel {

class Acceptor {
public:
    /// Listens on every address from listening_hosts(). Port 0 selects a free port. Throws zmq::error_t, as the bind()
    /// of a ZeroMQ socket does.
    explicit Acceptor(const Endpoint& at);

    [[nodiscard]] std::uint16_t port() const { return port_; }
    /// Calls `take` for each connection, on a thread that runs until this object is destroyed.
    void start(std::function<void(const Descriptor& connection)> take);

private:
    std::uint16_t port_;
    std::vector<Descriptor> listeners_;
    std::jthread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
