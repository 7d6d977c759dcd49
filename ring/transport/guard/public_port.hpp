// The ROUTER socket for clients, or the one for readers of the feed. While no client has a key it speaks plain ZeroMQ.
// With keys it speaks CURVE and nothing else, and knows whose key each connection has.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "ring/core/io.hpp"
#include "ring/services/keys/client_keys.hpp"
#include "ring/transport/guard/guarded_port.hpp"

namespace anel {

class PublicPort {
public:
    struct Options {
        SocketKind kind;  ///< `client_port` or `feed_port`
        std::size_t frame_bytes_max;
        Guard& guard;  ///< must outlive the port
        std::size_t connections_max;
        std::atomic<std::uint64_t>& connections;  ///< counts the open ones; it must outlive the port, too
    };
    struct Message {
        std::optional<ClientArrived> request;  ///< none: the message has the wrong shape
        const KnownClient* client;             ///< null without keys; valid until the next clients_are()
        std::string address;                   ///< the sender's numeric host
    };

    /// Throws zmq::error_t if the address cannot be bound.
    PublicPort(zmq::context_t& context, Endpoint at, const Options& options, ClientKeys keys);

    /// Sets the clients that have keys, and ends the connections of those that have no key or right any more. If the
    /// port's encryption or key pair has to change, it is bound again, which ends all connections.
    /// @return why the port is closed. The next call tries again.
    [[nodiscard]] Result<void> clients_are(const ClientKeys& keys);
    [[nodiscard]] bool keys_needed() const { return keys_.needed; }
    [[nodiscard]] bool has_stale_keys() const { return keys_.are_stale(); }
    [[nodiscard]] std::uint16_t port() const { return at_.port; }

    /// Begins a cycle of the loop.
    void watch(PollSet& set);
    [[nodiscard]] bool readable() const { return readable_; }
    /// @return none if no message waits, or enough were read in this cycle.
    [[nodiscard]] std::optional<Message> receive();
    /// Never waits. @return false: the peer is gone, or does not read
    [[nodiscard]] bool send(const Connection& to, Blob frame);
    /// After the socket is closed, answers that are on their way are still sent for this long.
    void finish(std::chrono::milliseconds linger);

protected:
    [[nodiscard]] RefusalLog& refusals() { return options_.guard.refusals(); }

private:
    struct Bound {
        explicit Bound(const PublicPort& port);

        std::optional<KeyPair> own;  ///< none: it is not encrypted
        Socket socket;
        GuardedPort guarded;  ///< destroyed before the socket
    };
    [[nodiscard]] bool speaks_as_it_should() const;
    [[nodiscard]] Result<void> bind_again();
    /// Null: this key may not use the port.
    [[nodiscard]] const KnownClient* client_of(const std::string& key) const;

    zmq::context_t& context_;
    Endpoint at_;
    Options options_;
    ClientKeys keys_;
    std::optional<Bound> bound_;  ///< none: the port is closed
    std::chrono::steady_clock::time_point closed_at_{};
    std::map<int, std::string> speakers_;  ///< the key of the last sender, by the descriptor of the connection
    bool readable_ = false;
    int reads_left_ = 0;  ///< in this cycle
};

}  // namespace anel
