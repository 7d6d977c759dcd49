// A ROUTER socket for clients: a plain one for clients without keys, or an encrypted one for clients with keys. It
// never waits for a client. If an answer finds no room it is dropped, and the client asks again.
#pragma once

#include <optional>

#include "ring/core/io.hpp"
#include "ring/transport/guard/guarded_port.hpp"
#include "ring/transport/guard/known_connections.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class ClientPort {
public:
    /// What both ports for clients have in common. It must outlive them.
    struct Shared {
        Guard& guard;
        std::size_t connections_max;  ///< of each port
        std::atomic<std::uint64_t>& connections;
        ClientCounters& counters;
    };
    /// Throws zmq::error_t if the address cannot be bound.
    /// @param own  the pair by which clients with keys know the nodes; none: the port is for clients without keys
    ClientPort(zmq::context_t& context, const Endpoint& at, std::size_t frame_bytes_max, Shared shared,
               const std::optional<KeyPair>& own = std::nullopt);

    /// Sets the clients that have keys. A client that this port may no longer serve is refused, or cut off.
    void clients_are(const ClientKeys& keys);
    [[nodiscard]] bool keys_needed() const { return keys_needed_; }

    void watch(PollSet& set) { set.add(socket_, readable_); }
    [[nodiscard]] bool readable() const { return readable_; }
    /// @return the next request of a client; none: there is none now.
    [[nodiscard]] std::optional<ClientArrived> next();
    /// @return false: the client is gone, or does not read
    bool reply(const Connection& to, const ClientReply& reply);
    /// After the socket is closed, answers that are on their way are still sent for this long.
    void finish(std::chrono::milliseconds linger) {
        socket_.raw().set(zmq::sockopt::linger, static_cast<int>(linger.count()));
    }
    [[nodiscard]] std::uint16_t port() const { return port_; }

private:
    /// Whether a request may go to the core. If not, it has been refused here.
    [[nodiscard]] bool admits(const ClientArrived& arrived, const KnownClient* client, int descriptor);

    bool has_keys_;
    bool keys_needed_ = false;
    std::size_t frame_bytes_max_;
    Socket socket_;
    std::uint16_t port_ = 0;
    KnownConnections known_;
    Guard& guard_;
    GuardedPort guarded_;
    bool readable_ = false;
    ClientCounters& counters_;
};

}  // namespace anel
