// The entrance of a client port or a feed while the ring has no keys.
//
// The gate looks at each connection once, before any byte is exchanged. It passes those that are served to the port's
// socket, and all others to a socket of its own, which answers every request with `needs_key`. So no message needs a
// check, and a stranger can neither inherit another connection's descriptor nor take over its routing id.
#pragma once

#include <atomic>
#include <cstdint>

#include "common/os/acceptor.hpp"
#include "common/os/keyless_access.hpp"
#include "common/os/libzmq_workarounds.hpp"
#include "ring/transport/guard/guarded_port.hpp"

namespace anel {

class Gate {
public:
    /// Listens, but accepts nobody until open() is called. Throws zmq::error_t.
    /// @param kind  `client_port` or `feed_port`
    Gate(Guard& guard, zmq::context_t& context, const Endpoint& at, SocketKind kind, std::size_t frame_bytes_max);

    /// Begins to pass connections to `served`, and returns the port. Throws zmq::error_t.
    std::uint16_t open(Socket& served, FindStranger find_stranger);

    void watch(PollSet& set) { set.add(socket_, readable_); }
    [[nodiscard]] bool readable() const { return readable_; }
    /// Answers a limited number of strangers' requests.
    void refuse_strangers();

private:
    Guard& guard_;
    SocketKind kind_;
    std::size_t frame_bytes_max_;
    Socket socket_;
    bool readable_ = false;
    std::atomic<std::uint64_t> connections_ = 0;
    std::optional<ConnectionHandover> to_served_;
    std::optional<ConnectionHandover> to_refused_;
    std::optional<GuardedPort> guarded_;
    Acceptor acceptor_;  ///< declared last because its thread uses the other members
};

}  // namespace anel
