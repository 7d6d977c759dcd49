#include "ring/transport/figures_asker.hpp"

#include "ring/transport/frames.hpp"
#include "ring/transport/peers.hpp"

namespace anel {

void FiguresAsker::read_answer(Peer& peer, std::string& document) const {
    while (auto received = receive_frames(*peer.socket, 1, limits::control_bytes_max)) {
        if (received->overlong) continue;
        auto frame = decode_control(received->frames.front().bytes());
        auto* figures = frame ? std::get_if<Figures>(&*frame) : nullptr;
        if (figures == nullptr || figures->nonce != nonce_) continue;
        peer.owes = false;
        document = figures->json.text();
        return;
    }
}

std::map<NodeId, std::string> FiguresAsker::ask(const Registrations& nodes, std::chrono::milliseconds patience) {
    std::map<NodeId, std::string> documents;
    const auto question = Blob::of(encode_control(AskFigures{++nonce_}));
    std::erase_if(peers_, [&](const auto& peer) { return !nodes.contains(peer.first); });
    for (const auto& [id, at] : nodes) {
        documents[id];
        auto& peer = peers_[id];
        if (!peer.socket || peer.owes || peer.at != at) peer = Peer{at, connect_to_node(context_, at, key_)};
        peer.owes = peer.socket && send_frames(*peer.socket, {question});
    }
    const auto until = std::chrono::steady_clock::now() + patience;
    for (;;) {
        PollSet set;
        bool awaited = false;
        for (auto& [id, peer] : peers_) {
            if (!peer.owes) continue;
            set.add(*peer.socket, peer.readable);
            awaited = true;
        }
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
        if (!awaited || left.count() <= 0) return documents;
        set.wait(left);
        for (auto& [id, peer] : peers_) {
            if (peer.owes && peer.readable) read_answer(peer, documents[id]);
        }
    }
}

}  // namespace anel
