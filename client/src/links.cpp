#include "client/src/links.hpp"

#include <poll.h>
#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <format>
#include <system_error>
#include <thread>
#include <utility>

#include "client/src/checks.hpp"
#include "client/src/clock.hpp"
#include "common/base/thread_name.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel::client {
namespace {

/// If a lookup finishes after its connection attempt was abandoned, the result is cached this long for the next
/// attempt.
constexpr std::chrono::seconds answer_lifetime{10};

}  // namespace

std::optional<Result<std::string>> Resolver::resolve(const std::string& host) {
    if (is_numeric_host(host)) return host;
    if (const auto asked = lookups_.find(host); asked != lookups_.end()) {
        if (asked->second.wait_for(Duration{}) != std::future_status::ready) return std::nullopt;
        const auto answer = asked->second.get();
        lookups_.erase(asked);
        if (now() - answer.arrived_at < answer_lifetime) return answer.numeric_host;
    }
    std::packaged_task<Answer()> lookup{[host] {
        name_this_thread("anel-resolver");
        return Answer{resolve_host(host), now()};
    }};
    auto pending = lookup.get_future();
    try {
        std::thread{std::move(lookup)}.detach();
    } catch (const std::system_error& error) {
        return failure(ErrorCode::io_failed,
                       std::format("the name '{}' cannot be resolved: {}", host, error.code().message()));
    }
    lookups_.emplace(host, std::move(pending));
    return std::nullopt;
}

namespace {

void release(void*, void* blob) { delete static_cast<Blob*>(blob); }

/// Wraps the frame in a message without copying it. This is safe because the bytes are immutable (see Batch::frame).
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

/// Returns the first frame of the next message, if one is waiting.
std::optional<zmq::message_t> receive_frame(zmq::socket_t& socket) {
    zmq::message_t frame;
    if (!socket.recv(frame, zmq::recv_flags::dontwait)) return std::nullopt;
    zmq::message_t extra;
    for (bool more = frame.more(); more;) more = socket.recv(extra, zmq::recv_flags::dontwait) && extra.more();
    return frame;
}

}  // namespace

Links::Links(zmq::context_t& context, std::optional<Key> key, void (*prepare)(zmq::socket_t&),
             const NodeDirectory* directory)
    : context_{context},
      key_{std::move(key)},
      prepare_{prepare},
      directory_{directory},
      epoll_{::epoll_create1(EPOLL_CLOEXEC)} {
    if (!epoll_.valid()) throw zmq::error_t{};  // takes its text from errno
}

void Links::perform(const Action& action) {
    if (const auto* send = std::get_if<SendFrame>(&action)) {
        // Ignore a failure to queue the frame. It means that the connection is closing, which a later event or timeout
        // will report.
        auto message = message_of(send->frame);
        (void)zmq_msg_send(message.handle(), links_.at(send->link).dealer.socket().handle(), ZMQ_DONTWAIT);
    } else if (const auto* open = std::get_if<OpenLink>(&action)) {
        links_.try_emplace(open->link, context_, key_, open->node);
    } else if (const auto* unwanted = std::get_if<CloseLink>(&action)) {
        close(links_.at(unwanted->link).dealer);
        links_.erase(unwanted->link);
    }
}

std::optional<Links::Arrival> Links::next() {
    for (auto& [number, link] : links_) {
        auto& dealer = link.dealer;
        if (dealer.is_open()) {
            if (auto frame = receive_frame(dealer.socket())) return Arrival{number, std::move(*frame)};
        }
        if (auto event = dealer.is_open() ? dealer.next_event() : connect(link))
            return Arrival{number, std::move(*event)};
        // Adding the descriptor again is harmless, and closing it removes it.
        epoll_event edge{.events = EPOLLIN | EPOLLET, .data = {}};
        if (dealer.diagnosis() >= 0) (void)::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, dealer.diagnosis(), &edge);
    }
    return std::nullopt;
}

/// Returns nullopt while the DNS lookup is still in progress.
std::optional<Input> Links::connect(Link& link) {
    if (directory_ != nullptr && link.node == directory_->name()) {
        const auto running = directory_->nodes();
        if (running.empty()) return Disconnected{"no node is running"};
        link.node = running[directory_turn_++ % running.size()];
    }
    const auto address = parse_address(link.node);
    if (!address) return Disconnected{address.error().message()};
    const auto host = resolver_.resolve(address->host);
    if (std::exchange(link.is_looking_up, !host) && !host) return std::nullopt;
    if (!host) return LookingUp{address->host};
    if (!*host) return Disconnected{host->error().message()};
    const auto endpoint = tcp_address(**host, address->port);
    auto& dealer = link.dealer;
    try {
        dealer.open({**host, address->port}, prepare_);
        if (!watch(EPOLL_CTL_ADD, dealer.socket(), EPOLLIN) || !watch(EPOLL_CTL_ADD, dealer.monitor(), EPOLLIN))
            throw zmq::error_t{};
    } catch (const zmq::error_t& error) {
        close(dealer);
        return Disconnected{std::format("the address cannot be used: {}: {}", endpoint, error.what())};
    }
    return LookedUp{};
}

/// Removes the sockets from epoll before closing them. libzmq closes their descriptors asynchronously, and until then
/// they would cause spurious wakeups.
void Links::close(Dealer& dealer) {
    for (auto* socket : {&dealer.socket(), &dealer.monitor()}) {
        if (*socket) watch(EPOLL_CTL_DEL, *socket, 0);
    }
    dealer.close();
}

bool Links::watch(int operation, zmq::socket_t& socket, std::uint32_t wanted) {
    epoll_event event{.events = wanted, .data = {}};
    return ::epoll_ctl(epoll_.get(), operation, socket.get(zmq::sockopt::fd), &event) == 0;
}

bool Links::can_receive() {
    return std::ranges::any_of(links_, [](auto& entry) {
        auto& dealer = entry.second.dealer;
        if (!dealer.is_open()) return !entry.second.is_looking_up;
        return is_readable(dealer.socket()) || is_readable(dealer.monitor());
    });
}

bool Links::is_looking_up() const {
    return std::ranges::any_of(links_, [](const auto& entry) { return entry.second.is_looking_up; });
}

void Links::mute(LinkNumber link) { watch(EPOLL_CTL_MOD, links_.at(link).dealer.socket(), 0); }
void Links::unmute(LinkNumber link) { watch(EPOLL_CTL_MOD, links_.at(link).dealer.socket(), EPOLLIN); }
bool Links::has_frame(LinkNumber link) { return is_readable(links_.at(link).dealer.socket()); }

std::optional<zmq::message_t> Links::wait_for_frame(LinkNumber link, std::chrono::milliseconds at_most, int interrupt) {
    auto& dealer = links_.at(link).dealer;
    std::array<pollfd, 3> sockets{{{dealer.socket().get(zmq::sockopt::fd), POLLIN, 0},
                                   {dealer.monitor().get(zmq::sockopt::fd), POLLIN, 0},
                                   {interrupt, POLLIN, 0}}};
    if (!has_frame(link)) (void)::poll(sockets.data(), sockets.size(), static_cast<int>(at_most.count()));
    return receive_frame(dealer.socket());
}

}  // namespace anel::client
