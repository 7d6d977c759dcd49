// The ROUTER socket for clients or feed readers. Until the first client key is created, connections are unencrypted,
// and a Gate decides who is served. After that, the port requires CURVE authentication and tracks the key of each
// connection.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "ring/core/io.hpp"
#include "ring/transport/client_keys.hpp"
#include "ring/transport/guard/gate.hpp"
#include "ring/transport/guard/guarded_port.hpp"
#include "ring/transport/guard/outbox.hpp"

namespace anel {

class PublicPort {
public:
    struct Options {
        SocketKind kind;  ///< `client_port` or `feed_port`
        std::size_t frame_bytes_max;
        Guard& guard;  ///< must outlive the port
        std::size_t connections_max;
        std::atomic<std::uint64_t>& connections;  ///< counts open connections; must outlive the port
        FindStranger find_stranger{};             ///< if empty, a ring without keys serves everybody
        std::uint64_t more_unsent_bytes = 0;      ///< for answers that the caller limits itself
    };
    struct Message {
        std::optional<ClientArrived> request;  ///< unset if the framing is invalid
        const KnownClient* client;             ///< null if authentication is off; invalidated by set_client_keys()
        std::string address;                   ///< the sender's numeric host
    };

    /// Throws zmq::error_t if the address cannot be bound.
    PublicPort(zmq::context_t& context, Endpoint at, const Options& options, ClientKeys keys);

    /// Updates the client keys, and disconnects clients that are no longer authorized. If the encryption mode or key
    /// pair changes, the port is rebound, which closes all connections. After an error, the port stays closed until a
    /// later call succeeds.
    /// Fails with `address_in_use`, or with `bad_configuration` for any other bind error or a missing key pair.
    Result<void> set_client_keys(const ClientKeys& keys);
    [[nodiscard]] bool keys_needed() const { return keys_.needed; }
    [[nodiscard]] bool has_stale_keys() const { return keys_.are_stale(); }
    /// Whether only some users of this machine are served, because the ring has no keys.
    [[nodiscard]] bool has_gate() const { return !keys_.needed && options_.find_stranger; }
    [[nodiscard]] std::uint16_t port() const { return at_.port; }

    /// Call this at the start of each loop cycle.
    void watch(PollSet& set);
    [[nodiscard]] bool readable() const { return readable_ || (bound_ && bound_->gate && bound_->gate->readable()); }
    /// Returns nullopt if no message is available or this cycle's limit has been reached.
    [[nodiscard]] std::optional<Message> receive();
    /// Never blocks. Returns false if the connection has ended. On the client port, each plain text must get exactly
    /// one answer.
    [[nodiscard]] bool send(const Connection& to, Blob frame);
    [[nodiscard]] std::uint64_t unsent_bytes(const Connection& to) const {
        return bound_ ? bound_->outbox.bytes_for(to) : 0;
    }
    /// Sets how long libzmq keeps trying to deliver queued replies after the socket is closed.
    void finish(std::chrono::milliseconds linger);

protected:
    [[nodiscard]] RefusalLog& refusals() { return options_.guard.refusals(); }

private:
    struct Bound {
        explicit Bound(const PublicPort& port);

        std::optional<KeyPair> own;  ///< unset if the port is not encrypted
        Socket socket;
        std::unique_ptr<Gate> gate;  ///< null if the socket listens by itself
        GuardedPort guarded;         ///< destroyed before the socket
        Outbox outbox;
    };
    [[nodiscard]] bool speaks_as_it_should() const;
    Result<void> bind_again();
    /// Returns null if the key is not authorized for this port.
    [[nodiscard]] const KnownClient* client_of(const std::string& key) const;

    zmq::context_t& context_;
    Endpoint at_;
    Options options_;
    ClientKeys keys_;
    std::optional<Bound> bound_;  ///< unset while the port is closed
    std::chrono::steady_clock::time_point closed_at_{};
    std::map<int, std::string> speakers_;  ///< maps each descriptor to the key of its last sender
    bool readable_ = false;
    int reads_left_ = 0;  ///< how many more messages may be read in this cycle
};

}  // namespace anel
