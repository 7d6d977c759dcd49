// Implements `anel send --pull`, which stores what ZeroMQ PUSH sockets send to it.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <zmq.hpp>

#include "anel/client.hpp"
#include "client/src/checks.hpp"
#include "client/tools/send/line_reader.hpp"
#include "client/tools/send/options.hpp"
#include "client/tools/send/summary.hpp"
#include "client/tools/send/tally.hpp"
#include "common/base/try.hpp"
#include "common/cli/console.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

/// How many messages of each sender libzmq reads ahead.
constexpr int queued_per_sender_max = 16;
constexpr int receive_timeout_ms = 200;

/// @param address  PORT, or HOST:PORT with an optional "tcp://"
Result<zmq::socket_t> bind_pull(zmq::context_t& context, std::string address) {
    if (address.starts_with("tcp://")) address.erase(0, address.find("//") + 2);
    const bool is_port = address.find(':') == address.npos;
    const auto at = client::parse_address(is_port ? "127.0.0.1:" + address : address);
    if (!at) return failure(ErrorCode::bad_configuration, "must be PORT or HOST:PORT, with a port from 1 to 65535");
    const auto host = at->host == "*" ? at->host : ANEL_TRY(resolve_host(at->host));
    try {
        zmq::socket_t socket{context, zmq::socket_type::pull};
        socket.set(zmq::sockopt::rcvhwm, queued_per_sender_max);
        socket.set(zmq::sockopt::rcvtimeo, receive_timeout_ms);
        socket.set(zmq::sockopt::ipv6, host == "*" || is_ipv6(host));
        socket.bind(tcp_address(host, at->port));
        return socket;
    } catch (const zmq::error_t& error) {
        return failure(ErrorCode::bad_configuration, error.what(), "choose a free port on this machine");
    }
}

class Puller {
public:
    Puller(const SendOptions& options, zmq::socket_t socket, client::Client& client, Tally& tally)
        : options_{options}, socket_{std::move(socket)}, client_{client}, tally_{tally} {}

    int run() {
        const auto begun = steady_clock::now();
        while (!signalled() && !client_.ended()) pull();
        // Senders consider the queued messages delivered, so spend up to half of the grace period on reading them.
        const auto half = std::chrono::ceil<std::chrono::milliseconds>(options_.grace_period_s * 500ms);
        const auto until = steady_clock::now() + half;
        bool has_more = true;
        while (has_more && !client_.ended() && steady_clock::now() < until) has_more = pull();
        socket_.close();
        (void)client_.close(std::chrono::ceil<std::chrono::milliseconds>(until + half - steady_clock::now()));
        report(tally_.result(), std::chrono::duration<double>{steady_clock::now() - begun}.count());
        if (!has_more) return exit_code_;
        return fail("send", "stopped before the queue was empty; the messages in it were not stored",
                    std::max(exit_code_, exit_send_refused));
    }

private:
    /// Reads at most one message, and none while the client's window is full. Returns false if the queue is empty.
    bool pull() {
        report(tally_.take_failures(), 0);
        if (!client_.wait_for_capacity(100ms)) return true;
        const auto message = receive();
        if (!message) return false;
        const auto text = message->to_string_view();
        for (bool more = message->more(); more;) more = receive().value_or(zmq::message_t{}).more();
        // libzmq takes any bytes, such as an HTTP request, for ZMTP 1. Only a ZMTP 3 handshake sets this property.
        if (zmq_msg_gets(message->handle(), "Socket-Type") == nullptr) {
            if (!std::exchange(has_seen_stranger_, true))
                print_send_notice("ignoring data that is not from ZeroMQ 4 or later, such as an HTTP request");
            exit_code_ = std::max(exit_code_, exit_send_refused);
        } else if (message->more()) {
            tally_.not_taken(text, {client::Code::malformed, "the message has several frames; send it as one"});
        } else if (const auto taken = client_.post(text, options_.timestamp.value_or(client::timestamp_now()))) {
            tally_.taken({&text, 1});
        } else {
            tally_.not_taken(text, taken.error());
        }
        return true;
    }

    std::optional<zmq::message_t> receive() {
        zmq::message_t frame;
        while (zmq_msg_recv(frame.handle(), socket_.handle(), 0) < 0) {
            if (errno != EINTR) return std::nullopt;
        }
        return frame;
    }

    void report(const Tally::Result& result, double seconds) {
        if (result.durable == 0 && result.refused.empty() && result.unknown.empty() && result.lost.empty()) return;
        exit_code_ = std::max(exit_code_, print_send_summary(options_, client_, result, seconds));
    }

    const SendOptions& options_;
    zmq::socket_t socket_;
    client::Client& client_;
    Tally& tally_;
    bool has_seen_stranger_ = false;
    int exit_code_ = exit_success;
};

}  // namespace

Result<int> send_pulled(const SendOptions& options) {
    auto wanted = ANEL_TRY(client_options(options));
    catch_signals();
    zmq::context_t context;
    auto socket = bind_pull(context, options.pull);
    if (!socket) return fail("send", fmt::format("--pull {}: {}", options.pull, socket.error().message()), exit_usage);
    Tally tally;
    wanted.on_settled = [&](const Settled& settled) { tally.settled(settled); };
    wanted.on_lost = [&](const client::Lost& lost) { tally.lost(lost); };
    auto client = client::Client::open(std::move(wanted));
    if (!client) return fail("send", client.error().text, exit_usage);
    return Puller{options, std::move(*socket), *client, tally}.run();
}

}  // namespace anel::command
