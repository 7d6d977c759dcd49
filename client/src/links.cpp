#include "client/src/link.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/epoll.h>

#include <array>

namespace anel::client {
namespace {

int milliseconds(Duration duration) {
    return static_cast<int>(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

void release(void*, void* blob) { delete static_cast<Blob*>(blob); }

/// Wraps the frame in a message without copying it. The bytes do not change any more (Batch::frame).
zmq::message_t message_of(const Blob& frame) {
    auto owner = std::make_unique<Blob>(frame);
    auto* bytes = const_cast<std::byte*>(frame.bytes().data());
    zmq::message_t message{bytes, frame.size(), release, owner.get()};
    (void)owner.release();
    return message;
}

bool is_readable(zmq::socket_t& socket) {
    int state = 0;
    std::size_t size = sizeof state;
    return zmq_getsockopt(socket.handle(), ZMQ_EVENTS, &state, &size) != 0 || (state & ZMQ_POLLIN) != 0;
}

}  // namespace

std::optional<std::string> Link::open(const std::string& endpoint) {
    const auto prepare = [&](zmq::socket_t& socket) {
        socket.set(zmq::sockopt::sndhwm, 0);  // the session's window is the limit
        socket.set(zmq::sockopt::rcvhwm, 0);
        socket.set(zmq::sockopt::immediate, true);
        socket.set(zmq::sockopt::handshake_ivl, 0);  // the session has the timeout
    };
    try {
        dealer_.open(endpoint, prepare);
        epoll_ = Descriptor{::epoll_create1(EPOLL_CLOEXEC)};
        if (!epoll_.valid() || !watch(EPOLL_CTL_ADD, dealer_.socket(), EPOLLIN) ||
            !watch(EPOLL_CTL_ADD, dealer_.monitor(), EPOLLIN)) {
            throw zmq::error_t{};  // takes its text from errno
        }
    } catch (const zmq::error_t& error) {
        close();
        return fmt::format("{}: {}", endpoint, error.what());
    }
    return std::nullopt;
}

void Link::send(const Blob& frame) {
    if (!is_open()) return;
    try {
        // If the frame cannot be queued, the connection is about to close. The session learns that from an event or a
        // timeout.
        (void)dealer_.socket().send(message_of(frame), zmq::send_flags::dontwait);
    } catch (const zmq::error_t&) {
        return;  // as above
    }
}

void Link::close() {
    epoll_ = {};
    dealer_.close();
}

bool Link::watch(int operation, zmq::socket_t& socket, std::uint32_t wanted) {
    epoll_event event{.events = wanted, .data = {}};
    return ::epoll_ctl(epoll_.get(), operation, socket.get(zmq::sockopt::fd), &event) == 0;
}

void Link::mute() { watch(EPOLL_CTL_MOD, dealer_.socket(), 0); }
void Link::unmute() { watch(EPOLL_CTL_MOD, dealer_.socket(), EPOLLIN); }

bool Link::has_reply() { return is_open() && is_readable(dealer_.socket()); }
bool Link::can_receive() { return has_reply() || (is_open() && is_readable(dealer_.monitor())); }

std::optional<Input> Link::wait_for_reply(std::chrono::milliseconds at_most) {
    std::array<pollfd, 2> sockets{
        {{dealer_.socket().get(zmq::sockopt::fd), POLLIN, 0}, {dealer_.monitor().get(zmq::sockopt::fd), POLLIN, 0}}};
    if (!has_reply()) (void)::poll(sockets.data(), sockets.size(), milliseconds(at_most));
    return next_reply();
}

std::optional<Input> Link::next_event() {
    const auto event = dealer_.next_event();
    if (!event) return std::nullopt;
    if (const auto* gone = std::get_if<Dealer::Gone>(&*event))
        return Disconnected{gone->why, gone->kind == Dealer::Gone::wrong_way ? Code::handshake : Code::unreachable};
    return Connected{};
}

std::optional<Input> Link::next_reply() {
    zmq::message_t frame;
    while (dealer_.socket().recv(frame, zmq::recv_flags::dontwait)) {
        auto input = decode_input({frame.data<std::byte>(), frame.size()});
        while (frame.more()) {
            if (!dealer_.socket().recv(frame, zmq::recv_flags::dontwait)) break;
        }
        if (input) return input;
    }
    return std::nullopt;
}

void Link::receive(std::size_t most, const std::function<void(Input)>& each) {
    // Replies that came before the connection dropped are read first, because there may be an ack among them.
    for (std::size_t count = 0; is_open() && count < most; ++count) {
        auto reply = next_reply();
        if (!reply) break;
        each(std::move(*reply));
    }
    while (is_open()) {
        auto event = next_event();
        if (!event) break;
        each(std::move(*event));
    }
}

}  // namespace anel::client
