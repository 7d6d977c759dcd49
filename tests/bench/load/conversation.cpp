#include "tests/bench/load/conversation.hpp"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <deque>
#include <span>
#include <stdexcept>
#include <system_error>

#include "tests/bench/load/processes.hpp"

namespace anel::bench {
namespace {

[[noreturn]] void fail(const char* what) { throw std::system_error{errno, std::generic_category(), what}; }

/// One client: its conversation on a socket that never blocks.
class Talker {
public:
    Talker(const Load& load, std::size_t client, std::unique_ptr<Conversation> conversation, int poller)
        : load_{load},
          client_{client},
          conversation_{std::move(conversation)},
          poller_{poller},
          socket_{connected(load, client)},
          out_{conversation_->greeting()} {
        wait_for(EPOLL_CTL_ADD, EPOLLIN);
    }

    /// Fills the window, and sends as much as the socket takes.
    void ask() {
        while (asked_.size() < load_.window && conversation_->request(out_)) asked_.push_back(Clock::now());
        if (!out_.empty()) {
            const auto sent = ::send(socket_.get(), out_.data(), out_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
            if (sent < 0 && errno != EAGAIN) fail("send");
            if (sent > 0) out_.erase(0, static_cast<std::size_t>(sent));
        }
        const std::uint32_t events = out_.empty() ? EPOLLIN : EPOLLIN | EPOLLOUT;
        if (events != events_) wait_for(EPOLL_CTL_MOD, events);
    }

    /// Reads what has come, through `buffer`, and counts the acks in it.
    void listen(std::span<char> buffer, Meter& meter) {
        const auto got = ::recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
        if (got == 0) throw std::runtime_error{"the peer closed a connection"};
        if (got < 0 && errno != EAGAIN) fail("receive");
        if (got < 0) return;
        in_.append(buffer.data(), static_cast<std::size_t>(got));
        const auto taken = conversation_->take(in_, out_);
        in_.erase(0, taken.bytes);
        meter.acked(client_, taken.acks * load_.batch);
        for (std::size_t ack = 0; ack < taken.acks; ++ack) {
            if (load_.window == 1) meter.took(client_, Clock::now() - asked_.front());
            asked_.pop_front();
        }
    }

private:
    void wait_for(int operation, std::uint32_t events) {
        epoll_event wanted{.events = events, .data = {.ptr = this}};
        if (::epoll_ctl(poller_, operation, socket_.get(), &wanted) != 0) fail("epoll_ctl");
        events_ = events;
    }

    const Load& load_;
    std::size_t client_;
    std::unique_ptr<Conversation> conversation_;
    int poller_;
    Descriptor socket_;
    std::string out_;
    std::string in_;
    std::uint32_t events_ = 0;
    std::deque<Clock::time_point> asked_;
};

/// Serves the clients from `first` to before `end` on this thread.
void converse(const Load& load, const MakeConversation& make, std::size_t first, std::size_t end, Meter& meter) {
    const Descriptor poller{::epoll_create1(EPOLL_CLOEXEC)};
    if (poller.get() < 0) fail("epoll_create1");
    std::vector<char> buffer(256 * 1024);
    std::array<epoll_event, 256> ready{};
    const auto serve = [&](int timeout_ms) {
        const int count = ::epoll_wait(poller.get(), ready.data(), static_cast<int>(ready.size()), timeout_ms);
        if (count < 0 && errno != EINTR) fail("epoll_wait");
        for (const auto& event : std::span{ready}.first(static_cast<std::size_t>(std::max(count, 0)))) {
            auto& talker = *static_cast<Talker*>(event.data.ptr);
            talker.listen(buffer, meter);
            meter.pace();
            talker.ask();
        }
    };
    std::deque<Talker> talkers;
    for (std::size_t client = first; client < end; ++client) {
        talkers.emplace_back(load, client, make(load, client), poller.get()).ask();
        serve(0);  // a server may limit how many handshakes are open at once
    }
    while (!meter.over()) serve(100);
}

}  // namespace

Descriptor connected(const Load& load, std::size_t client) {
    Descriptor socket{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (socket.get() < 0) fail("socket");
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(load.port(client));
    ::inet_pton(AF_INET, load.host(client).c_str(), &address.sin_addr);
    if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) fail("connect");
    const int yes = 1;
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    return socket;
}

void run_conversations(const Load& load, const MakeConversation& make) {
    if (load.processes) {
        return run_clients(load,
                           [&](std::size_t number, Meter& meter) { converse(load, make, number, number + 1, meter); });
    }
    Meter meter{load};
    converse(load, make, 0, load.clients, meter);
    meter.report();
}

}  // namespace anel::bench
