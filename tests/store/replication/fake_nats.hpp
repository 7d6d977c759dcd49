// A fake NATS server on the loopback interface. It delays responses as the test specifies, but answers pings
// immediately.
#pragma once

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <chrono>
#include <format>
#include <functional>
#include <list>
#include <map>
#include <sstream>
#include <thread>

#include "tests/store/replication/listener.hpp"

namespace anel::testing {

class FakeNats {
public:
    struct Response {
        std::string text;
        std::chrono::milliseconds delay{};
    };
    /// Runs on the server's threads.
    using Respond = std::function<Response(std::string_view subject)>;

    explicit FakeNats(Respond respond) : respond_{std::move(respond)} {
        address_ = std::format("127.0.0.1:{}", listen_on_loopback(listener_));
        thread_ = std::jthread{[this](const std::stop_token& stop) { accept_all(stop); }};
    }

    [[nodiscard]] const std::string& address() const { return address_; }
    [[nodiscard]] int closed_connections() const { return closed_; }

private:
    using Clock = std::chrono::steady_clock;
    using Outbox = std::multimap<Clock::time_point, std::string>;

    static bool is_readable(const Descriptor& socket) {
        pollfd wanted{socket.get(), POLLIN, 0};
        return poll(&wanted, 1, 20) == 1;
    }

    void accept_all(const std::stop_token& stop) {
        std::list<std::jthread> connections;
        while (!stop.stop_requested()) {
            if (!is_readable(listener_)) continue;
            connections.emplace_back([this, stop, socket = accept(listener_.get(), nullptr, nullptr)] {
                serve(Descriptor{socket}, stop);
                ++closed_;
            });
        }
    }

    void serve(const Descriptor& socket, const std::stop_token& stop) const {
        Outbox outbox{{Clock::now(), "INFO {\"headers\":true,\"max_payload\":1048576}\r\n"}};
        std::string received;
        while (!stop.stop_requested()) {
            for (; !outbox.empty() && outbox.begin()->first <= Clock::now(); outbox.erase(outbox.begin()))
                send(socket.get(), outbox.begin()->second.data(), outbox.begin()->second.size(), MSG_NOSIGNAL);
            if (!is_readable(socket)) continue;
            std::array<char, 4096> bytes{};
            const auto count = recv(socket.get(), bytes.data(), bytes.size(), 0);
            if (count <= 0) return;
            received.append(bytes.data(), static_cast<std::size_t>(count));
            for (auto end = received.find('\n'); end != received.npos; end = received.find('\n')) {
                handle(received.substr(0, end), outbox);
                received.erase(0, end + 1);
            }
        }
    }

    /// Handles pings and publishes, and ignores all other lines, including payloads. Responses go to the connection's
    /// first subscription.
    void handle(const std::string& line, Outbox& outbox) const {
        std::string verb;
        std::string subject;
        std::string reply_to;
        std::istringstream{line} >> verb >> subject >> reply_to;
        if (verb == "PING") outbox.emplace(Clock::now(), "PONG\r\n");
        if (verb != "PUB" && verb != "HPUB") return;
        const auto [text, delay] = respond_(subject);
        outbox.emplace(Clock::now() + delay, std::format("MSG {} 1 {}\r\n{}\r\n", reply_to, text.size(), text));
    }

    Respond respond_;
    Descriptor listener_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    std::string address_;
    std::atomic<int> closed_ = 0;
    std::jthread thread_;
};

}  // namespace anel::testing
