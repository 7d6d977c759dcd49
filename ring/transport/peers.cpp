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

void Peers::connect(Peer& peer) {
    try {
        peer.socket.emplace(open_socket(context_, SocketKind::control_peer, limits::control_bytes_max, heartbeat_,
                                        {key_, peer.at.key}));
        peer.socket->raw().connect("tcp://" + peer.at.nodes);
    } catch (const zmq::error_t&) {
        peer.socket.reset();  // not a usable address or key; the node will have another one when somebody looks again
    }
}

void Peers::send(NodeId to, const Control& message) {
    const auto place = peers_.find(to);
    if (place == peers_.end()) return;
    auto& peer = place->second;
    if (!peer.socket) connect(peer);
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
