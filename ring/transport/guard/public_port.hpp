// A ROUTER socket for clients or for readers of the feed: a plain one for those without keys, or an encrypted one for
// those with keys. It tells the guard what was read, and knows whose key each connection has.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "ring/core/io.hpp"
#include "ring/keys/client_keys.hpp"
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
        const KnownClient* client;             ///< null on a plain port; valid until the next clients_are()
        int descriptor;
    };

    /// Throws zmq::error_t if the address cannot be bound.
    /// @param own  the pair by which clients with keys know the nodes; none: the port is a plain one
    PublicPort(zmq::context_t& context, const Endpoint& at, const Options& options, const std::optional<KeyPair>& own);

    /// Sets the clients that have keys, and ends the connections of those that have no key or right any more. libzmq
    /// lets none of them in again.
    void clients_are(const ClientKeys& keys);
    [[nodiscard]] bool keys_needed() const { return keys_.needed; }
    [[nodiscard]] bool has_keys() const { return has_keys_; }
    [[nodiscard]] std::uint16_t port() const { return guarded_.port(); }

    /// Begins a turn.
    void watch(PollSet& set);
    [[nodiscard]] bool readable() const { return readable_; }
    /// @return none if no message waits, or enough were read in this turn.
    [[nodiscard]] std::optional<Message> receive();
    /// Never waits. @return false: the peer is gone, or does not read
    [[nodiscard]] bool send(const Connection& to, Blob frame);
    /// After the socket is closed, answers that are on their way are still sent for this long.
    void finish(std::chrono::milliseconds linger);

protected:
    [[nodiscard]] RefusalLog& refusals() { return options_.guard.refusals(); }

private:
    /// Null: this key may not use the port.
    [[nodiscard]] const KnownClient* client_of(const std::string& key) const;

    Options options_;
    bool has_keys_;
    Socket socket_;
    GuardedPort guarded_;  ///< destroyed before the socket
    ClientKeys keys_;
    std::map<int, std::string> speakers_;  ///< the key of the last sender, by the descriptor of the connection
    bool readable_ = false;
    int reads_left_ = 0;  ///< in this turn
};

}  // namespace anel
