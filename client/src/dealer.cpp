#include "client/src/dealer.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <format>
#include <string_view>
#include <utility>

#include "client/src/clock.hpp"
#include "client/src/loopback_source.hpp"

namespace anel::client {
namespace {

/// The ZMTP signature and major version. The peer sends its signature unasked, and the rest in response.
constexpr std::string_view greeting_head{"\xff\0\0\0\0\0\0\0\x01\x7f\x03", 11};
constexpr std::size_t mechanism_at = 12;

/// Starts a non-blocking connect.
Descriptor begin_to_connect(const Endpoint& endpoint) {
    const auto at = SocketAddress::of(endpoint);
    if (!at) return {};
    Descriptor socket{::socket(at->family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    (void)::connect(socket.get(), at->get(), at->length);
    return socket;
}

}  // namespace

GreetingProbe::GreetingProbe(const Endpoint& endpoint, Instant deadline)
    : socket_{begin_to_connect(endpoint)}, deadline_{deadline} {}

bool GreetingProbe::poll(Instant now) {
    while (received_ < greeting_.size()) {
        const auto more = ::recv(socket_.get(), &greeting_[received_], greeting_.size() - received_, 0);
        if (more <= 0) return more == 0 || errno != EAGAIN || now >= deadline_;
        if (received_ == 0) (void)::send(socket_.get(), greeting_head.data(), greeting_head.size(), MSG_NOSIGNAL);
        received_ += static_cast<std::size_t>(more);
    }
    return true;
}

std::optional<bool> GreetingProbe::uses_curve() const {
    if (received_ < greeting_.size() || greeting_.front() != greeting_head.front()) return std::nullopt;
    return std::string_view{&greeting_[mechanism_at], 5} == "CURVE";
}

namespace {

constexpr int events = ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED |
                       ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                       ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
constexpr Duration greeting_timeout_min = std::chrono::milliseconds{300};
constexpr Duration greeting_timeout_max = std::chrono::seconds{10};
constexpr int silences_max = 20;
/// Keeps libzmq from reconnecting. Each attempt queues monitor events, and if nobody reads them for a few minutes,
/// libzmq 4.3 blocks its I/O thread and close(). With -1, it would also remove the pipe that holds the last reply.
constexpr std::chrono::milliseconds reconnect_interval = std::chrono::weeks{1};

}  // namespace

void Dealer::open(const Endpoint& endpoint, const std::function<void(zmq::socket_t&)>& prepare) {
    close();
    endpoint_ = endpoint;
    opened_at_ = now();
    socket_ = zmq::socket_t{context_, zmq::socket_type::dealer};
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::ipv6, is_ipv6(endpoint.host));
    socket_.set(zmq::sockopt::reconnect_ivl, static_cast<int>(reconnect_interval.count()));
    if (key_) {
        socket_.set(zmq::sockopt::curve_serverkey, key_->server_key);
        socket_.set(zmq::sockopt::curve_publickey, key_->public_key);
        socket_.set(zmq::sockopt::curve_secretkey, key_->secret_key);
    }
    prepare(socket_);
    static std::atomic<std::uint64_t> opened{0};  // use a unique name, because libzmq releases old ones asynchronously
    const auto where = std::format("inproc://anel-monitor-{}", ++opened);
    if (zmq_socket_monitor(socket_.handle(), where.c_str(), events) != 0) throw zmq::error_t{};
    monitor_ = zmq::socket_t{context_, zmq::socket_type::pair};
    monitor_.set(zmq::sockopt::linger, 0);
    monitor_.connect(where);
    socket_.connect(key_ ? tcp_address(endpoint.host, endpoint.port) : address_with_source(endpoint));
}

void Dealer::close() {
    if (socket_) zmq_socket_monitor(socket_.handle(), nullptr, 0);
    monitor_.close();
    socket_.close();
    connection_.reset();
    probe_.reset();
}

std::optional<Input> Dealer::next_event() {
    zmq::message_t head;
    while (monitor_.recv(head, zmq::recv_flags::dontwait)) {
        zmq::message_t address;
        (void)monitor_.recv(address, zmq::recv_flags::dontwait);
        std::uint16_t event = 0;
        std::int32_t value = 0;
        if (head.size() < sizeof event + sizeof value) continue;
        std::memcpy(&event, head.data(), sizeof event);
        std::memcpy(&value, head.data<char>() + sizeof event, sizeof value);
        if (event == ZMQ_EVENT_CONNECTED) {
            connection_ = connection_.value_or(value);
            return Accepted{};
        }
        if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            probe_.reset();
            return Connected{};
        }
        if (connection_) connection_ = -1;
        const auto took = now() - opened_at_;
        opened_at_ += took;  // the caller may have let libzmq reconnect
        if (probe_) continue;
        const bool node_ended_it =
            event == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && (value == EPIPE || value == ECONNRESET);
        if (!node_ended_it) return why_gone(event, value);
        // Allow for a slow link by scaling the timeout with the duration of the failed handshake.
        probe_.emplace(endpoint_, now() + std::min(greeting_timeout_min + 2 * took, greeting_timeout_max));
    }
    if (!probe_ || !probe_->poll(now())) return std::nullopt;
    const bool differs = std::exchange(probe_, std::nullopt)->uses_curve() == !key_;
    return differs ? mismatch() : why_gone(ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL, 0);
}

Instant Dealer::deadline(Instant asked_at, Duration timeout) const {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (connection_.value_or(-1) < 0 || ::getsockopt(*connection_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
        return asked_at + timeout;
    const Instant heard_at = now() - std::chrono::milliseconds{info.tcpi_last_data_recv};
    return std::clamp(heard_at + timeout, asked_at + timeout, asked_at + silences_max * timeout);
}

Disconnected Dealer::why_gone(int event, int value) const {
    const auto rejected = [](const char* why) { return Disconnected{.why = why, .is_in_handshake = true}; };
    if (event == ZMQ_EVENT_DISCONNECTED) return {"the connection dropped"};
    if (event == ZMQ_EVENT_CLOSED || event == ZMQ_EVENT_CONNECT_RETRIED) return {"the connection was refused"};
    if (event == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) return rejected("this key is not authorized");
    const bool no_detail = event == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL;
    if (!no_detail && value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH) return mismatch();
    if (no_detail && key_)
        return rejected("the node ended the handshake: it has too many connections, or the key is for another ring");
    return rejected("the handshake failed: the node has too many connections, or this is not its client port");
}

Disconnected Dealer::mismatch() const {
    return {key_ ? "this ring has no keys: connect without one"
                 : "this ring needs a key: pass the file from anel key new (--key, ANEL_KEY)",
            Code::handshake, true};
}

}  // namespace anel::client
