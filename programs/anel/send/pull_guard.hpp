// Watches the connections of a PULL socket, because a PUSH socket cannot be told what went wrong.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <zmq.hpp>

namespace anel::command {

/// Its thread keeps some descriptors free for the ring, and warns about peers that fail their handshake.
///
/// It is also the context's ZAP handler (ZeroMQ RFC 27), although it approves everybody. That has two effects. libzmq
/// refuses peers older than ZMTP 3, for which it would take any bytes, such as an HTTP request. And each handshake waits
/// for this thread, so a connection over the limit is closed before its sender has handed over a message.
class PullGuard {
public:
    /// Throws zmq::error_t if the process has run out of descriptors.
    /// @param socket  must not be bound yet. The destructor closes it
    PullGuard(zmq::context_t& context, zmq::socket_t& socket);
    PullGuard(const PullGuard&) = delete;
    PullGuard& operator=(const PullGuard&) = delete;
    ~PullGuard();

private:
    using Clock = std::chrono::steady_clock;

    void poll();
    void read_events();
    void check_handshakes();
    /// Prints each line at most once a minute.
    void warn(const std::string& line);

    zmq::socket_t& socket_;
    zmq::socket_t zap_;
    zmq::socket_t events_;
    // libzmq does not report a wrong socket type, or which connection has finished its handshake. So we count the
    // unfinished handshakes: each failure raises the count's minimum permanently.
    std::int64_t unfinished_ = 0;
    std::int64_t unfinished_min_ = 0;  ///< since the last check
    std::int64_t failed_ = 0;          ///< the minimum at the last check
    Clock::time_point check_at_{};
    std::map<std::string, Clock::time_point> quiet_until_;
    std::jthread thread_;
};

}  // namespace anel::command
