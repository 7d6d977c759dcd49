// Implements `anel send --pull`, which stores what ZeroMQ PUSH sockets send to it.

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <format>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "anel/client.hpp"
#include "client/src/checks.hpp"
#include "common/base/descriptor_limit.hpp"
#include "common/base/try.hpp"
#include "common/os/acceptor.hpp"
#include "common/os/clock.hpp"
#include "common/os/libzmq_workarounds.hpp"
#include "common/os/log_limit.hpp"
#include "common/protocol/endpoint.hpp"
#include "common/protocol/limits.hpp"
#include "common/protocol/text_options.hpp"
#include "programs/anel/send/line_reader.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/send/pieces.hpp"
#include "programs/anel/send/pull_guard.hpp"
#include "programs/anel/send/summary.hpp"
#include "programs/anel/send/tally.hpp"
#include "programs/anel/support/anonymous_entrance.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

/// How many messages of each sender libzmq reads ahead.
constexpr int queued_per_sender_max = 16;
constexpr int receive_timeout_ms = 200;
constexpr int pull_backlog = 4096;

struct PullPort {
    zmq::context_t context;
    zmq::socket_t socket{context, zmq::socket_type::pull};
    PullGuard guard{context, socket};
    std::optional<Handover> handover;
    std::optional<Acceptor> acceptor;

    /// Closes a stranger's connection before the handshake, so its PUSH socket keeps its messages, and tries again.
    void listen_with_rule(const Endpoint& at, const FindStranger& find_stranger) {
        handover.emplace(socket);
        acceptor.emplace(at).start([this, find_stranger, limit = LogLimit{}](const Descriptor& connection) mutable {
            const auto stranger = find_stranger(connection.get());
            if (!stranger) handover->pass(connection);
            else if (limit.may_log(steady_now())) print_send_notice(stranger_text(*stranger, "--allow-anonymous"));
        });
    }
};

/// The address is PORT, or HOST:PORT with an optional "tcp://".
Result<std::unique_ptr<PullPort>> bind_pull(const SendOptions& options, const client::Options& ring) {
    auto address = options.pull;
    if (address.starts_with("tcp://")) address.erase(0, address.find("//") + 2);
    const bool is_port = address.find(':') == address.npos;
    const auto at = client::parse_address(is_port ? "127.0.0.1:" + address : address);
    if (!at) return failure(ErrorCode::bad_configuration, "must be PORT or HOST:PORT, with a port from 1 to 65535");
    const auto host = at->host == "*" ? at->host : ANEL_TRY(resolve_host(at->host));
    if (!options.allow_anonymous)
        ANEL_TRY(check_lends_nothing(host, options.key_file, "if that is intended, add --allow-anonymous"));
    try {
        auto port = std::make_unique<PullPort>();
        auto& socket = port->socket;
        socket.set(zmq::sockopt::backlog, pull_backlog);
        socket.set(zmq::sockopt::tcp_keepalive, 1);  // frees the descriptors of vanished senders
        socket.set(zmq::sockopt::rcvhwm, queued_per_sender_max);
        socket.set(zmq::sockopt::rcvtimeo, receive_timeout_ms);
        socket.set(zmq::sockopt::ipv6, host == "*" || is_ipv6(host));
        if (options.allow_anonymous) socket.bind(tcp_address(host, at->port));
        else port->listen_with_rule({host, at->port}, rule_of_ring(ring));
        return port;
    } catch (const zmq::error_t& error) {
        return failure(ErrorCode::bad_configuration, error.what(), "choose a free port on this machine");
    }
}

class Puller {
public:
    Puller(const SendOptions& options, std::unique_ptr<PullPort> port, client::Client& client, Tally& tally)
        : options_{options}, port_{std::move(port)}, client_{client}, tally_{tally} {}

    int run() {
        const auto begun = steady_clock::now();
        while (!signalled() && !client_.ended()) pull();
        // Senders consider the queued messages delivered, so spend up to half of the grace period on reading them.
        const auto half = std::chrono::ceil<std::chrono::milliseconds>(options_.grace_period_s * 500ms);
        const auto until = steady_clock::now() + half;
        bool has_more = true;
        while (has_more && !client_.ended() && steady_clock::now() < until) has_more = pull();
        port_.reset();
        if (!uncut_.empty()) tally_.not_taken(uncut_, {client::Code::closed, "stopped before the message was sent"});
        const auto ended = client_.ended();  // before close(), which also ends the client
        (void)client_.close(std::chrono::ceil<std::chrono::milliseconds>(until + half - steady_clock::now()));
        report(tally_.result(), std::chrono::duration<double>{steady_clock::now() - begun}.count());
        if (!has_more) return exit_code_;
        if (ended) return fail("send", to_text(*ended) + "; the senders' last messages may be lost", exit_send_unknown);
        return fail("send",
                    "stopped while senders may still have been sending, so their last messages may be lost; next time, "
                    "stop them first",
                    exit_send_unknown);
    }

private:
    /// Reads at most one message, and none while the client's window is full. Returns false if the queue is empty.
    bool pull() {
        report(tally_.take_failures(), 0);
        if (!client_.wait_for_capacity(100ms)) return true;
        if (!uncut_.empty()) {
            post_uncut();
            return true;
        }
        auto frame = receive();
        if (!frame) return false;
        // Options have no effect here, because a PUSH sender never learns that it should retry. The message is still
        // stored, because its sender would not learn of a refusal either.
        if (frame->more() && starts_with_option(frame->to_string_view()) && !std::exchange(has_seen_options_, true)) {
            print_send_notice(
                "key= and time= have no effect on the PULL port, and are stored as part of the text; to use them, send "
                "the message to a node's port with a REQ socket");
        }
        // Many loggers send a topic and a text, so the frames are joined by spaces.
        auto text = frame->to_string();
        while (frame->more()) {
            frame = receive().value_or(zmq::message_t{});
            text.append(" ").append(frame->to_string_view());
        }
        if (text.size() <= limits::message_bytes_min && !imitates_piece(text)) post({text});
        else uncut_ = std::move(text);
        return true;
    }

    /// Posts `uncut_` once the ring's limit is known: in pieces if it is too long, because its sender would not learn of
    /// a refusal.
    void post_uncut() {
        const auto limit = client_.max_message_bytes();
        if (limit == SIZE_MAX) return (void)sleep_for(10ms);
        const auto text = std::exchange(uncut_, {});
        if (text.size() <= limit && !imitates_piece(text)) return post({text});
        const auto pieces = pieces_of(text, limit);
        post({pieces.begin(), pieces.end()});
    }

    /// The client checks its window once for all texts, so it takes either all pieces of a message or none.
    void post(const std::vector<std::string_view>& texts) {
        const auto taken = client_.post(texts, options_.timestamp.value_or(client::timestamp_now()));
        const auto count = taken ? taken->count() : 0;
        tally_.taken({texts.data(), count});
        if (count == texts.size()) return;
        const client::Refused lowered{client::Code::too_large, "another node has a lower limit for messages"};
        tally_.not_taken(texts[count], taken ? lowered : taken.error());
    }

    std::optional<zmq::message_t> receive() {
        zmq::message_t frame;
        while (zmq_msg_recv(frame.handle(), port_->socket.handle(), 0) < 0) {
            if (errno != EINTR) return std::nullopt;
        }
        return frame;
    }

    void report(const Tally::Result& result, double seconds) {
        if (result.durable == 0 && result.refused.empty() && result.unknown.empty() && result.lost.empty()) return;
        exit_code_ = std::max(exit_code_, print_send_summary(options_, client_, result, seconds));
    }

    const SendOptions& options_;
    std::unique_ptr<PullPort> port_;
    client::Client& client_;
    Tally& tally_;
    std::string uncut_;  ///< a message that was read, and may need to be cut
    int exit_code_ = exit_success;
    bool has_seen_options_ = false;
};

}  // namespace

Result<int> send_pulled(const SendOptions& options) {
    auto wanted = ANEL_TRY(client_options(options));
    catch_signals();
    raise_descriptor_limit();
    auto port = bind_pull(options, wanted);
    if (!port) return fail("send", std::format("--pull {}: {}", options.pull, port.error().message()), exit_usage);
    Tally tally;
    wanted.on_settled = [&](const Settled& settled) { tally.settled(settled); };
    wanted.on_lost = [&](const client::Lost& lost) { tally.lost(lost); };
    auto client = client::Client::open(std::move(wanted));
    if (!client) return fail("send", client.error().text, exit_usage);
    return Puller{options, std::move(*port), *client, tally}.run();
}

}  // namespace anel::command
