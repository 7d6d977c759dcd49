#include "client/dealer.hpp"

#include <fmt/format.h>

#include <cstring>

namespace anel::client {
namespace {

constexpr int events = ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED |
                       ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                       ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;

}  // namespace

void Dealer::open(const std::string& endpoint, const std::function<void(zmq::socket_t&)>& prepare) {
    close();
    socket_ = zmq::socket_t{context_, zmq::socket_type::dealer};
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::ipv6, endpoint.find('[') != std::string::npos);
    if (key_) {
        socket_.set(zmq::sockopt::curve_serverkey, key_->server_key);
        socket_.set(zmq::sockopt::curve_publickey, key_->public_key);
        socket_.set(zmq::sockopt::curve_secretkey, key_->secret_key);
    }
    prepare(socket_);
    const auto where = fmt::format("inproc://anel-monitor-{}-{}", static_cast<const void*>(this), ++opened_);
    if (zmq_socket_monitor(socket_.handle(), where.c_str(), events) != 0) throw zmq::error_t{};
    monitor_ = zmq::socket_t{context_, zmq::socket_type::pair};
    monitor_.set(zmq::sockopt::linger, 0);
    monitor_.connect(where);
    socket_.connect(endpoint);
}

void Dealer::close() {
    if (socket_) zmq_socket_monitor(socket_.handle(), nullptr, 0);
    monitor_.close();
    socket_.close();
}

std::optional<Dealer::Event> Dealer::next_event() {
    zmq::message_t head;
    while (monitor_.recv(head, zmq::recv_flags::dontwait)) {
        zmq::message_t address;
        (void)monitor_.recv(address, zmq::recv_flags::dontwait);
        std::uint16_t event = 0;
        if (head.size() < sizeof event) continue;
        std::memcpy(&event, head.data(), sizeof event);
        if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) return Connected{};
        return Gone{why_gone(event)};
    }
    return std::nullopt;
}

std::string Dealer::why_gone(int event) const {
    switch (event) {
        case ZMQ_EVENT_DISCONNECTED: return "the connection dropped";
        case ZMQ_EVENT_CLOSED:
        case ZMQ_EVENT_CONNECT_RETRIED:
            return key_ ? "the connection was refused at the port for clients with keys, which is 1000 higher"
                        : "the connection was refused";
        case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH: return "the node does not let this key in";
        case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
            if (key_) return "the node ended the handshake: it does not know this key, or the key is for another ring";
            [[fallthrough]];
        default: return "the handshake failed; is this a client port of a node?";
    }
}

}  // namespace anel::client
