#include "programs/anel/send/pull_guard.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstring>
#include <format>
#include <utility>
#include <zmq_addon.hpp>

#include "common/base/thread_name.hpp"
#include "programs/anel/send/line_reader.hpp"

namespace anel::command {
namespace {

/// Enough for the client's eight connection attempts, their sockets, and name lookups.
constexpr int descriptors_for_ring = 96;
constexpr std::chrono::seconds handshake_check_interval{2};
constexpr std::chrono::milliseconds guard_poll_timeout{250};
constexpr auto events_address = "inproc://pull-events";

}  // namespace

PullGuard::PullGuard(zmq::context_t& context, zmq::socket_t& socket)
    : socket_{socket}, zap_{context, zmq::socket_type::rep}, events_{context, zmq::socket_type::pair} {
    zap_.set(zmq::sockopt::linger, 0);
    zap_.bind("inproc://zeromq.zap.01");
    socket_.set(zmq::sockopt::zap_domain, "pull");
    if (zmq_socket_monitor(socket_.handle(), events_address, ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED) != 0)
        throw zmq::error_t{};
    events_.set(zmq::sockopt::rcvhwm, 0);
    events_.connect(events_address);
    thread_ = std::jthread{[this](const std::stop_token& stop) {
        name_this_thread("anel-guard");
        sigset_t all;  // a signal would make libzmq fail with EINTR
        sigfillset(&all);
        pthread_sigmask(SIG_BLOCK, &all, nullptr);
        while (!stop.stop_requested()) poll();
    }};
}

PullGuard::~PullGuard() {
    zmq_socket_monitor(socket_.handle(), nullptr, 0);
    socket_.close();  // first, because without a handler, libzmq would complete handshakes by itself
}

void PullGuard::poll() {
    std::array<zmq::pollitem_t, 2> items{{{zap_.handle(), 0, ZMQ_POLLIN, 0}, {events_.handle(), 0, ZMQ_POLLIN, 0}}};
    zmq_poll(items.data(), items.size(), guard_poll_timeout.count());
    zmq::multipart_t request;
    const bool has_request = request.recv(zap_, ZMQ_DONTWAIT);
    read_events();  // these include the connection that the request is about
    check_handshakes();
    if (!has_request) return;
    zmq::multipart_t reply;
    reply.add(request.pop());  // the version
    reply.add(request.pop());  // the request's id
    for (const auto* frame : {"200", "OK", "", ""}) reply.addstr(frame);
    reply.send(zap_);
}

void PullGuard::read_events() {
    for (zmq::multipart_t event; event.recv(events_, ZMQ_DONTWAIT);) {
        std::uint16_t kind = 0;
        std::int32_t descriptor = 0;
        std::memcpy(&kind, event[0].data(), sizeof kind);
        std::memcpy(&descriptor, event[0].data<char>() + sizeof kind, sizeof descriptor);
        // The kernel assigns the lowest free descriptor, so a high one means that all lower ones are in use.
        const auto limit = ::sysconf(_SC_OPEN_MAX);
        if (kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            unfinished_min_ = std::min(unfinished_min_, --unfinished_);
        } else if (descriptor < std::max(limit - descriptors_for_ring, limit / 2)) {
            ++unfinished_;
        } else {
            ::shutdown(descriptor, SHUT_RDWR);
            warn(
                std::format("too many connections for the limit of {} open files, so new senders must wait; raise it "
                            "with ulimit -n",
                            limit));
        }
    }
}

void PullGuard::check_handshakes() {
    if (Clock::now() < check_at_) return;
    check_at_ = Clock::now() + handshake_check_interval;
    if (unfinished_min_ > failed_) {
        warn(
            "a peer did not finish its handshake, so nothing was stored from it. This is normal for a port probe or an "
            "HTTP request. "
            "If it has a PUB, PAIR or REQ socket, use PUSH instead (ZeroMQ 4 or later, without CURVE), or REQ at a "
            "node's port");
    }
    failed_ = std::exchange(unfinished_min_, unfinished_);
}

void PullGuard::warn(const std::string& line) {
    auto& quiet_until = quiet_until_[line];
    if (Clock::now() < quiet_until) return;
    quiet_until = Clock::now() + std::chrono::minutes{1};
    print_send_notice(line);
}

}  // namespace anel::command
