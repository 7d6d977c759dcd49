#include "client/command/watch/feed_link.hpp"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <thread>

#include "client/resolver.hpp"

namespace anel::command {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

/// How long a node may take to answer. A node that lives answers within one heartbeat.
constexpr milliseconds patience = 3 * feed_heartbeat;
constexpr milliseconds slice{100};
// In milliseconds. Nodes send no heartbeats to those who connect to them. With these, a node notices a reader that is
// frozen.
constexpr int heartbeat_every = 5000;
constexpr int silence_max = 20'000;
constexpr milliseconds pause_after_all{500};

}  // namespace

bool FeedLink::open() {
    if (dealer_.is_open()) return true;
    const auto address = has_key_ ? encrypted(addresses_[at_]) : Result<Endpoint>{addresses_[at_]};
    const auto endpoint = address.and_then(client::resolve_now);
    if (!endpoint) {
        leave(endpoint.error().text);
        return false;
    }
    try {
        dealer_.open(*endpoint, [](zmq::socket_t& socket) {
            socket.set(zmq::sockopt::heartbeat_ivl, heartbeat_every);
            socket.set(zmq::sockopt::heartbeat_timeout, silence_max);
            socket.set(zmq::sockopt::heartbeat_ttl, silence_max);
        });
    } catch (const zmq::error_t& error) {
        leave(error.what());
        return false;
    }
    return true;
}

std::optional<FeedAnswer> FeedLink::ask(const FeedRead& request) {
    if (!open()) return std::nullopt;
    const auto frame = encode(request);
    (void)dealer_.socket().send(zmq::buffer(frame.data(), frame.size()), zmq::send_flags::dontwait);
    if (auto why = wait(); !why.empty()) {
        leave(std::move(why));
        return std::nullopt;
    }
    auto answer = decode_feed_answer({answer_.data<std::byte>(), answer_.size()});
    if (!answer) {
        leave(answer.error().text);
        return std::nullopt;
    }
    return std::move(*answer);
}

std::string FeedLink::wait() {
    for (const auto until = steady_clock::now() + patience;;) {
        if (ends_()) return "told to stop";
        std::array<zmq::pollitem_t, 2> items{
            {{dealer_.socket().handle(), 0, ZMQ_POLLIN, 0}, {dealer_.monitor().handle(), 0, ZMQ_POLLIN, 0}}};
        try {
            zmq::poll(items, slice);
            // An answer that came before the connection dropped still counts.
            if (dealer_.socket().recv(answer_, zmq::recv_flags::dontwait)) return {};
            while (const auto event = dealer_.next_event()) {
                if (const auto* gone = std::get_if<client::Dealer::Gone>(&*event)) return gone->why;
            }
        } catch (const zmq::error_t& error) {
            if (error.num() != EINTR) return error.what();
        }
        if (steady_clock::now() > until) return "it does not answer";
    }
}

void FeedLink::leave(std::string why) {
    const auto& address = addresses_[at_];
    trouble_ = fmt::format("{}:{}: {}", address.host, address.port, why);
    dealer_.close();
    at_ = (at_ + 1) % addresses_.size();
    if (++left_ % addresses_.size() != 0) return;
    for (auto rest = pause_after_all; rest.count() > 0 && !ends_(); rest -= slice) std::this_thread::sleep_for(slice);
}

}  // namespace anel::command
