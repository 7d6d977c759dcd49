// A DEALER socket for one numeric address, with a monitor for connection events.
#pragma once

#include <zmq.hpp>

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/src/key.hpp"
#include "client/src/session/events.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/instant.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel::client {

// Diagnoses a failed handshake by checking whether the node requires keys.
//
// libzmq does not report this. When the security mechanisms differ, the node usually closes the connection before
// announcing its own mechanism. We therefore open a plain TCP connection and read the node's mechanism without sending
// ours.

/// Reads the ZeroMQ greeting (RFC 23) on a new connection, without ever blocking.
class GreetingProbe {
public:
    /// @param endpoint  its host must be numeric
    GreetingProbe(const Endpoint& endpoint, Instant deadline);

    /// Becomes readable when poll() can make progress.
    [[nodiscard]] int descriptor() const { return socket_.get(); }
    /// Returns true once the probe has finished, failed or passed its deadline.
    [[nodiscard]] bool poll(Instant now);
    /// Returns whether the port uses CURVE, or nullopt if no valid greeting was received.
    [[nodiscard]] std::optional<bool> uses_curve() const;

private:
    Descriptor socket_;
    Instant deadline_;
    std::array<char, 64> greeting_{};
    std::size_t received_ = 0;
};

/// Each open() creates a new socket, so nothing can arrive from an earlier connection. The address must be numeric,
/// because libzmq would otherwise resolve it on its I/O thread. By default, the socket does not reconnect.
class Dealer {
public:
    /// @param key  if set, all connections are encrypted
    explicit Dealer(zmq::context_t& context, std::optional<Key> key = std::nullopt)
        : context_{context}, key_{std::move(key)} {}
    ~Dealer() { close(); }
    Dealer(const Dealer&) = delete;
    Dealer& operator=(const Dealer&) = delete;

    /// May throw zmq::error_t, after which the caller must call close().
    /// @param prepare  sets more options before the socket connects
    void open(const Endpoint& endpoint, const std::function<void(zmq::socket_t&)>& prepare);
    void close();
    [[nodiscard]] bool is_open() const { return static_cast<bool>(socket_); }

    [[nodiscard]] zmq::socket_t& socket() { return socket_; }
    /// Returns the monitor socket, which becomes readable when a connection event occurs.
    [[nodiscard]] zmq::socket_t& monitor() { return monitor_; }
    /// While a failed handshake is being diagnosed, returns a descriptor to watch along with the monitor. Otherwise,
    /// returns -1.
    [[nodiscard]] int diagnosis() const { return probe_ ? probe_->descriptor() : -1; }

    /// Returns the next Accepted, Connected or Disconnected event, if one is waiting. Never blocks.
    [[nodiscard]] std::optional<Input> next_event();

    /// Returns the deadline for a request. Every byte received restarts the timeout, up to a total of 20 times
    /// `timeout`, so a slow link is not mistaken for a frozen node. Drain next_event() before calling this.
    [[nodiscard]] Instant deadline(Instant asked_at, Duration timeout) const;

private:
    [[nodiscard]] Disconnected why_gone(int event, int value) const;
    [[nodiscard]] Disconnected mismatch() const;

    zmq::context_t& context_;
    std::optional<Key> key_;
    Endpoint endpoint_;
    Instant opened_at_{};
    /// The descriptor of the first TCP connection, which libzmq owns. It is unset before connecting, and -1 after
    /// disconnecting.
    std::optional<int> connection_;
    std::optional<GreetingProbe> probe_;
    zmq::socket_t socket_;
    zmq::socket_t monitor_;
};

}  // namespace anel::client
