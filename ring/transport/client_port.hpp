// A ROUTER socket for clients: one for those without keys, or an encrypted one for those that have one. It never waits
// for a client. If an answer finds no room it is dropped, and the client asks again.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "ring/core/io.hpp"
#include "ring/transport/guard/client_guard.hpp"
#include "ring/transport/guard/known_connections.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

struct ClientCounters {
    std::uint64_t dropped = 0;  ///< answers to clients that do not read or are gone
    /// Messages that are no request: more than one frame after the envelope, or an envelope without an end.
    std::uint64_t malformed = 0;
    std::uint64_t without_key = 0;  ///< requests that were refused because clients need a key
    std::uint64_t wrong_name = 0;   ///< requests that were refused because the key is for other client ids
    std::uint64_t unknown_key = 0;  ///< clients and readers that were not let in, because nobody has their key
    Refused last_refused{};         ///< for one of these three reasons
};

class ClientPort {
public:
    /// Throws zmq::error_t where the address cannot be bound.
    /// @param own  the pair by which clients with keys know the nodes; none: the port is for clients without keys
    ClientPort(zmq::context_t& context, const Endpoint& at, std::size_t frame_bytes_max, ClientBounds bounds,
               const std::optional<KeyPair>& own = std::nullopt);

    /// These clients have keys. A client that this port may no longer serve is refused, or cut off.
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
    [[nodiscard]] const ClientCounters& counters() const { return counters_; }
    [[nodiscard]] GuardCounters guard_counters() const { return guard_->counters(); }

private:
    /// Whether a request is for the ring. If not, it was answered here.
    [[nodiscard]] bool admits(const ClientArrived& arrived, const KnownClient* client, int descriptor);

    bool has_keys_;
    bool keys_needed_ = false;
    std::size_t frame_bytes_max_;
    Socket socket_;
    std::uint16_t port_ = 0;
    KnownConnections known_;
    std::unique_ptr<ClientGuard> guard_;
    bool readable_ = false;
    ClientCounters counters_;
};

}  // namespace anel
