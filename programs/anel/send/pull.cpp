// Implements `anel send --pull`, which stores what ZeroMQ PUSH sockets send to it.
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.hpp>
#include <zmq_addon.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <format>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "anel/client.hpp"
#include "client/src/checks.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/log_limit.hpp"
#include "common/base/random_number.hpp"
#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/os/acceptor.hpp"
#include "common/os/clock.hpp"
#include "common/os/libzmq_workarounds.hpp"
#include "common/os/log.hpp"
#include "common/protocol/endpoint.hpp"
#include "common/protocol/limits.hpp"
#include "common/protocol/text_options.hpp"
#include "common/text/pieces.hpp"
#include "programs/anel/send/line_reader.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/send/summary.hpp"
#include "programs/anel/send/tally.hpp"
#include "programs/anel/support/anonymous_entrance.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

/// Returns the marked pieces of `text`, which has to be nonempty. Their links are random.
std::vector<std::string> pieces_of(std::string_view text, std::size_t message_bytes) {
    std::vector<std::string> pieces;
    for (PieceLink before; !text.empty();) {
        const auto piece = next_piece(text, message_bytes - piece_mark_bytes_max);
        text.remove_prefix(piece.size());
        const auto after = text.empty() ? PieceLink{} : random_number();
        pieces.push_back(piece_mark(before, after).append(piece));
        before = after;
    }
    return pieces;
}

// Watches the connections of a PULL socket, because a PUSH socket cannot be told what went wrong.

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

/// Enough for the client's eight connection attempts, their sockets, and name lookups.
constexpr int descriptors_for_ring = 96;
constexpr std::chrono::seconds handshake_check_interval{2};
constexpr std::chrono::milliseconds guard_poll_timeout{250};
constexpr auto events_address = "inproc://pull-events";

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
    std::optional<ConnectionHandover> handover;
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
