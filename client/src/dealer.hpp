// A DEALER socket to one numeric address, and the events of its connection.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <zmq.hpp>

#include "client/src/key.hpp"
#include "common/instant.hpp"

namespace anel::client {

/// Each open() makes a new socket, so nothing from an older connection can arrive. The address has to be numeric,
/// because libzmq looks names up on its I/O thread each time it reconnects.
class Dealer {
public:
    /// @param key  with a key, all connections are encrypted
    explicit Dealer(zmq::context_t& context, std::optional<Key> key = std::nullopt)
        : context_{context}, key_{std::move(key)} {}
    ~Dealer() { close(); }
    Dealer(const Dealer&) = delete;
    Dealer& operator=(const Dealer&) = delete;

    /// May throw zmq::error_t, after which the caller must call close().
    /// @param prepare  sets more options before the socket connects
    void open(const std::string& endpoint, const std::function<void(zmq::socket_t&)>& prepare);
    void close();
    [[nodiscard]] bool is_open() const { return static_cast<bool>(socket_); }

    [[nodiscard]] zmq::socket_t& socket() { return socket_; }
    /// Becomes readable when there is an event.
    [[nodiscard]] zmq::socket_t& monitor() { return monitor_; }

    struct Connected {};
    /// The connection is gone, or cannot be made.
    struct Gone {
        std::string why;
        enum Kind {
            connection,  ///< it could not be made, or has dropped
            handshake,   ///< it was made, and the node did not let this client in
            wrong_way,   ///< the same, because the ring needs a key and there is none, or the other way round
        } kind = connection;
    };
    using Event = std::variant<Connected, Gone>;
    /// The next event, if one is waiting.
    [[nodiscard]] std::optional<Event> next_event();

    /// When a request times out: after a silence of `timeout`. Every byte from the node ends a silence, so a slow link gets
    /// more time than a frozen node, but at most 20 times as much. Read the events before asking.
    [[nodiscard]] Instant deadline(Instant asked_at, Duration timeout) const;

private:
    [[nodiscard]] Gone why_gone(int event, int value) const;

    zmq::context_t& context_;
    std::optional<Key> key_;
    std::string endpoint_;
    Instant opened_at_{};
    /// The descriptor of the first TCP connection, which libzmq owns. None: it is not made yet. -1: it is gone.
    std::optional<int> connection_;
    zmq::socket_t socket_;
    zmq::socket_t monitor_;
};

}  // namespace anel::client
