#include "ring/transport/peers.hpp"

#include <algorithm>
#include <utility>

#include "ring/transport/frames.hpp"

namespace anel {

void Peers::nodes_are(const Registrations& nodes) {
    std::erase_if(peers_, [&](const auto& peer) { return !nodes.contains(peer.first); });
    for (const auto& [id, at] : nodes) {
        auto& peer = peers_[id];
        if (peer.at != at) peer = Peer{at};
    }
}

std::optional<Socket> connect_to_node(zmq::context_t& context, const Registration& node, const KeyPair& own,
                                      std::chrono::milliseconds handshake_timeout, Heartbeat heartbeat) {
    try {
        auto socket =
            open_socket(context, SocketKind::control_peer, limits::control_bytes_max, heartbeat, {own, node.key});
        socket.raw().set(zmq::sockopt::handshake_ivl, static_cast<int>(handshake_timeout.count()));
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
    send(peer, encode_control(ControlEnvelope{self_, incarnation_, peer.at.incarnation, message}));
}

void Peers::send(Peer& peer, Bytes bytes) {
    if (!peer.line) {
        auto socket = connect_to_node(context_, peer.at, key_, peer.handshake_timeout, heartbeat_);
        if (!socket) return;
        try {
            peer.line = std::make_unique<Line>(context_, std::move(*socket));
        } catch (const zmq::error_t&) {
            return;  // the monitor's socket could not be created
        }
    }
    auto& line = *peer.line;
    auto frame = to_message(BytesView{bytes});
    if (line.socket.send(frame) && !line.is_up && line.queued.size() < queued_max)
        line.queued.push_back(std::move(bytes));
}

void Peers::watch(PollSet& set) {
    for (auto& [id, peer] : peers_) {
        if (peer.line) set.add(peer.line->monitor.socket(), peer.line->has_events);
    }
}

void Peers::receive() {
    for (auto& [id, peer] : peers_) {
        if (!peer.line || !peer.line->has_events) continue;
        const auto timeout = read_events(*peer.line, peer.handshake_timeout);
        if (std::exchange(peer.handshake_timeout, timeout) == timeout) continue;
        // Reopen the socket, because libzmq does not apply a new timeout to a socket that is already connecting.
        auto queued = std::move(peer.line->queued);
        peer.line.reset();
        for (auto& bytes : queued) send(peer, std::move(bytes));
    }
}

std::chrono::milliseconds Peers::read_events(Line& line, std::chrono::milliseconds timeout) {
    auto next = timeout;
    while (const auto happened = line.monitor.next()) {
        if (happened->event == ConnectionEvent::greeted) {
            line.is_up = true;
            line.queued.clear();
            next = timeout;
        }
        if (happened->event != ConnectionEvent::closed && happened->event != ConnectionEvent::failed) continue;
        const auto took = Clock::now() - std::exchange(line.tries_since, Clock::now());
        if (std::exchange(line.is_up, false)) next = handshake_timeout_min;
        else if (happened->event == ConnectionEvent::closed &&
                 took > timeout / 2)  // the handshake probably timed out, since a rejection would be quick
            next = std::min(2 * timeout, handshake_timeout_max);
    }
    return next;
}

void Peers::finish(std::chrono::milliseconds linger) {
    for (auto& [id, peer] : peers_) {
        if (peer.line) peer.line->socket.raw().set(zmq::sockopt::linger, static_cast<int>(linger.count()));
    }
}

}  // namespace anel
