#include "ring/transport/peers.hpp"

#include "ring/transport/frames.hpp"

namespace anel {

void Peers::nodes_are(const Registrations& nodes) {
    std::erase_if(peers_, [&](const auto& peer) { return !nodes.contains(peer.first); });
    for (const auto& [id, at] : nodes) {
        auto& peer = peers_[id];
        if (peer.at != at) peer = Peer{at, std::nullopt};
    }
}

std::optional<Socket> connect_to_node(zmq::context_t& context, const Registration& node, const KeyPair& own,
                                      Heartbeat heartbeat) {
    try {
        auto socket =
            open_socket(context, SocketKind::control_peer, limits::control_bytes_max, heartbeat, {own, node.key});
        socket.raw().connect("tcp://" + node.nodes);
        return socket;
    } catch (const zmq::error_t&) {
        return std::nullopt;
    }
}

void Peers::send(NodeId to, const Control& message) {
    const auto at = peers_.find(to);
    if (at == peers_.end()) return;
    auto& peer = at->second;
    if (!peer.socket) peer.socket = connect_to_node(context_, peer.at, key_, heartbeat_);
    auto frame =
        to_message(BytesView{encode_control(ControlEnvelope{self_, incarnation_, peer.at.incarnation, message})});
    if (peer.socket) static_cast<void>(peer.socket->send(frame));
}

void Peers::finish(std::chrono::milliseconds linger) {
    for (auto& [id, peer] : peers_) {
        if (peer.socket) peer.socket->raw().set(zmq::sockopt::linger, static_cast<int>(linger.count()));
    }
}

}  // namespace anel
