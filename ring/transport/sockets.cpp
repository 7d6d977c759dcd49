#include "ring/transport/sockets.hpp"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <zmq.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <format>

#include "common/base/assert.hpp"
#include "common/base/random_number.hpp"
#include "common/base/result.hpp"

namespace anel {
namespace {

using std::chrono::milliseconds;

/// A node retries a connection after this time, or after one heartbeat interval if that is longer. Otherwise TCP's
/// backoff would keep the node isolated long after a partition heals.
constexpr milliseconds connect_timeout_min{1000};
constexpr milliseconds reconnect_every{100};

// Queue limits, in messages. They keep an unresponsive peer from exhausting memory. The core tolerates lost messages.
/// Without this one, a single flooding client would fill the memory, and the guard would disconnect all the others.
constexpr int client_frames_waiting_max = 64;
/// Answers have no limit here, because libzmq would drop them. The Outbox has one.
constexpr int unlimited = 0;
/// The listen backlog for bursts of clients, such as after a view change.
constexpr int client_backlog = 4096;
/// A peer that has vanished without closing its connection is noticed within about two minutes.
constexpr Heartbeat port_keepalive{.every = std::chrono::seconds{30}, .timeout = std::chrono::seconds{90}};
/// Nodes reconnect much sooner than that after a partition, and the control port must not fill up with dead connections.
constexpr Heartbeat control_keepalive{.every = std::chrono::seconds{5}, .timeout = std::chrono::seconds{15}};
constexpr int feed_requests_waiting_max = 16;
/// A reader that stalls for this long is disconnected, and its response is dropped.
constexpr milliseconds unread_output_max{20'000};
constexpr int control_waiting_max = 256;
constexpr int link_waiting_max = 64;

/// ZMQ_ZAP_ENFORCE_DOMAIN, which zmq.h defines only for builds with its draft API. Every libzmq since 4.3.0 supports
/// it.
constexpr int zap_enforce_domain = 93;

int as_int(milliseconds interval) { return static_cast<int>(interval.count()); }

zmq::socket_type type_of(SocketKind kind) {
    switch (kind) {
        case SocketKind::client_port:
        case SocketKind::feed_port:
        case SocketKind::control_port: return zmq::socket_type::router;
        case SocketKind::control_peer: return zmq::socket_type::dealer;
        case SocketKind::link_in:
        case SocketKind::link_out: return zmq::socket_type::pair;
        case SocketKind::zap_handler: return zmq::socket_type::rep;
    }
    ANEL_ASSERT(false);
}

void set_queues(zmq::socket_t& socket, int in, int out) {
    socket.set(zmq::sockopt::rcvhwm, in);
    socket.set(zmq::sockopt::sndhwm, out);
}
/// Accepts only peers whose keys the ZAP handler approves. ZMQ_ZAP_ENFORCE_DOMAIN is needed because libzmq would
/// otherwise accept all peers while no handler is running.
void admit(zmq::socket_t& socket, const KeyPair& own, const char* whom) {
    socket.set(zmq::sockopt::curve_server, true);
    socket.set(zmq::sockopt::curve_secretkey, own.secret);
    socket.set(zmq::sockopt::zap_domain, whom);
    const int enforced = 1;
    if (zmq_setsockopt(socket.handle(), zap_enforce_domain, &enforced, sizeof enforced) != 0) throw zmq::error_t{};
}
void show_key(zmq::socket_t& socket, const NodeKeys& keys) {
    socket.set(zmq::sockopt::curve_publickey, keys.own.public_key);
    socket.set(zmq::sockopt::curve_secretkey, keys.own.secret);
    socket.set(zmq::sockopt::curve_serverkey, keys.other);
}
/// Detects a vanished machine with TCP keepalive. Its probes never wait behind a large message, so a slow connection
/// stays open.
void set_keepalive(zmq::socket_t& socket, Heartbeat heartbeat) {
    const auto every =
        std::chrono::ceil<std::chrono::seconds>(std::max({heartbeat.every, heartbeat.timeout / 10, milliseconds{1}}));
    socket.set(zmq::sockopt::tcp_keepalive, 1);
    socket.set(zmq::sockopt::tcp_keepalive_idle, static_cast<int>(every.count()));
    socket.set(zmq::sockopt::tcp_keepalive_intvl, static_cast<int>(every.count()));
    socket.set(zmq::sockopt::tcp_keepalive_cnt, std::max(2, static_cast<int>(heartbeat.timeout / every)));
}
/// Sets the options shared by all ROUTER ports.
void make_port(zmq::socket_t& socket) {
    // Report an error when sending to a disconnected peer, instead of silently dropping the message.
    socket.set(zmq::sockopt::router_mandatory, true);
    socket.set(zmq::sockopt::router_handover, true);  // lets a peer reconnect with the same routing id
    set_keepalive(socket, port_keepalive);
}
/// Sets the options for client and feed ports. With a key, the port is encrypted.
void make_public_port(zmq::socket_t& socket, const KeyPair& own, const char* whom) {
    make_port(socket);
    socket.set(zmq::sockopt::backlog, client_backlog);
    if (!own.secret.empty()) admit(socket, own, whom);
}

}  // namespace

Socket open_socket(zmq::context_t& context, SocketKind kind, std::size_t message_bytes_max, Heartbeat heartbeat,
                   const NodeKeys& keys) {
    // A ROUTER assigns routing ids starting from rand(). Seed it so that the ids are unpredictable.
    if (type_of(kind) == zmq::socket_type::router) std::srand(static_cast<unsigned>(random_number()));
    zmq::socket_t socket{context, type_of(kind)};
    socket.set(zmq::sockopt::linger, 0);  // by default, libzmq waits forever on close
    const auto added = keys.own.secret.empty() ? 0 : curve_bytes;
    socket.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(message_bytes_max + added));
    socket.set(zmq::sockopt::handshake_ivl, as_int(handshake_timeout_max));
    socket.set(zmq::sockopt::ipv6, true);  // dual-stack; libzmq falls back to IPv4 if necessary
    // Links get a dedicated I/O thread, so that client traffic does not delay the token. Control messages share the
    // clients' thread, which saves one wakeup when a single message arrives at an idle ring.
    const bool is_link = kind == SocketKind::link_in || kind == SocketKind::link_out;
    socket.set(zmq::sockopt::affinity, std::uint64_t{1} << (is_link ? context.get(zmq::ctxopt::io_threads) - 1 : 0));
    switch (kind) {
        case SocketKind::client_port:
            make_public_port(socket, keys.own, zap_clients);
            set_queues(socket, client_frames_waiting_max, unlimited);
            break;
        case SocketKind::feed_port:
            make_public_port(socket, keys.own, zap_readers);
            socket.set(zmq::sockopt::tcp_maxrt, as_int(unread_output_max));
            set_queues(socket, feed_requests_waiting_max, unlimited);
            break;
        case SocketKind::control_port:
            make_port(socket);
            set_keepalive(socket, control_keepalive);
            set_queues(socket, control_waiting_max, control_waiting_max);
            admit(socket, keys.own, zap_nodes);
            break;
        case SocketKind::control_peer:
            socket.set(zmq::sockopt::reconnect_ivl, as_int(reconnect_every));
            socket.set(zmq::sockopt::connect_timeout, as_int(std::max(connect_timeout_min, heartbeat.every)));
            set_queues(socket, control_waiting_max, control_waiting_max);
            set_keepalive(socket, heartbeat);
            socket.set(zmq::sockopt::tcp_maxrt, as_int(heartbeat.timeout));  // keepalive pauses while data is unacked
            show_key(socket, keys);
            break;
        case SocketKind::link_in:
            admit(socket, keys.own, zap_nodes);
            set_queues(socket, link_waiting_max, link_waiting_max);
            set_keepalive(socket, heartbeat);
            break;
        case SocketKind::link_out:
            // Links never reconnect. Messages sent while connecting are queued, and the core enforces the timeout.
            socket.set(zmq::sockopt::reconnect_ivl, -1);
            set_queues(socket, link_waiting_max, link_waiting_max);
            set_keepalive(socket, heartbeat);
            show_key(socket, keys);
            break;
        case SocketKind::zap_handler: break;
    }
    return Socket{std::move(socket)};
}

std::uint16_t listen_at(Socket& socket, const Endpoint& at) {
    auto port = at.port;
    for (const auto& host : listening_hosts(at.host)) {
        socket.raw().bind(tcp_address(host, port));
        const auto bound = socket.raw().get(zmq::sockopt::last_endpoint);
        const auto endpoint = parse_endpoint(std::string_view{bound}.substr(bound.find("//") + 2));
        ANEL_ASSERT(endpoint.has_value());
        port = endpoint->port;
    }
    return port;
}

std::unexpected<Error> cannot_listen(std::string_view where, const zmq::error_t& error) {
    return failure(error.num() == EADDRINUSE ? ErrorCode::address_in_use : ErrorCode::bad_configuration,
                   std::format("cannot listen on {}: {}", where, error.what()),
                   error.num() == EADDRINUSE ? "" : "check ANEL_BIND and the port");
}

void cut_connection(int descriptor, std::uint16_t port) {
    if (local_port(descriptor) == port) shutdown(descriptor, SHUT_RDWR);
}

void reset_connection(int descriptor, std::uint16_t port) {
    if (local_port(descriptor) != port) return;
    sockaddr nowhere{};
    nowhere.sa_family = AF_UNSPEC;  // connecting to AF_UNSPEC resets a TCP connection; see connect(2)
    if (connect(descriptor, &nowhere, sizeof nowhere) != 0) shutdown(descriptor, SHUT_RDWR);
}

std::optional<Traffic> traffic_of(int descriptor) {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return std::nullopt;
    return Traffic{info.tcpi_bytes_received, info.tcpi_bytes_acked};
}

Monitor::Monitor(zmq::context_t& context, zmq::socket_t& of)
    : of_{of}, events_{zmq::socket_t{context, zmq::socket_type::pair}} {
    static std::atomic<std::uint64_t> made{0};
    const auto address = "inproc://monitor-" + std::to_string(++made);
    constexpr int wanted = ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
                           ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                           ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED;
    if (zmq_socket_monitor(of.handle(), address.c_str(), wanted) != 0) throw zmq::error_t{};
    events_.raw().set(zmq::sockopt::linger, 0);
    events_.raw().set(zmq::sockopt::rcvhwm, 0);
    events_.raw().connect(address);
}

Monitor::~Monitor() { zmq_socket_monitor(of_.handle(), nullptr, 0); }

std::optional<MonitorEvent> Monitor::next() {
    for (;;) {
        zmq::message_t event;
        zmq::message_t address;
        if (!events_.receive(event)) return std::nullopt;
        if (event.more()) static_cast<void>(events_.receive(address));
        std::uint16_t number = 0;
        std::int32_t value = 0;
        if (event.size() != sizeof number + sizeof value) continue;
        std::memcpy(&number, event.data(), sizeof number);
        std::memcpy(&value, static_cast<const char*>(event.data()) + sizeof number, sizeof value);
        switch (number) {
            case ZMQ_EVENT_ACCEPTED:
            case ZMQ_EVENT_CONNECTED: return MonitorEvent{ConnectionEvent::opened, value};
            case ZMQ_EVENT_HANDSHAKE_SUCCEEDED: return MonitorEvent{ConnectionEvent::greeted, -1};
            case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL: return MonitorEvent{ConnectionEvent::bad_handshake, -1};
            case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
                if (value == EPIPE) return MonitorEvent{ConnectionEvent::left_handshake, -1};
                if (value == ECONNRESET) return MonitorEvent{ConnectionEvent::reset_handshake, -1};
                break;
            case ZMQ_EVENT_CLOSED: return MonitorEvent{ConnectionEvent::failed, value};
            case ZMQ_EVENT_DISCONNECTED: return MonitorEvent{ConnectionEvent::closed, value};
            default: break;
        }
    }
}

void PollSet::wait(std::optional<std::chrono::microseconds> at_most) {
    for (const auto& [socket, ready] : waiters_) {
        if (socket == nullptr || socket->drained_) continue;
        *ready = socket->has_message();
        if (*ready) at_most.emplace(0);
    }
    const auto us = std::max<std::int64_t>(at_most ? at_most->count() : 0, 0);
    const timespec timeout{.tv_sec = us / 1'000'000, .tv_nsec = us % 1'000'000 * 1000};
    const int found = ::ppoll(descriptors_.data(), descriptors_.size(), at_most ? &timeout : nullptr, nullptr);
    ANEL_ASSERT(found >= 0 || errno == EINTR);
    if (found <= 0) return;
    for (std::size_t index = 0; index < descriptors_.size(); ++index) {
        if (descriptors_[index].revents == 0) continue;
        const auto& [socket, ready] = waiters_[index];
        *ready = true;
        if (socket != nullptr) socket->drained_ = false;
    }
}

}  // namespace anel
