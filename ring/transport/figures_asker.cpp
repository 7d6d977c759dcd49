#include "ring/transport/figures_asker.hpp"

#include <optional>

#include "ring/transport/frames.hpp"
#include "ring/transport/peers.hpp"

namespace anel {

struct FiguresAsker::Peer {
    Registration at;
    std::optional<Socket> socket;
    std::uint64_t nonce = 0;  ///< the one of the last question
    bool owes = false;        ///< it has not answered the last question
    bool readable = false;
};

FiguresAsker::FiguresAsker(zmq::context_t& context, KeyPair key) : context_{context}, key_{std::move(key)} {}
FiguresAsker::~FiguresAsker() = default;

void FiguresAsker::put_question(Peer& peer, const Registration& at) {
    if (peer.owes || peer.at != at) peer.socket.reset();
    peer.at = at;
    if (!peer.socket) peer.socket = connect_to_node(context_, at, key_);
    peer.nonce = ++nonce_;
    auto question = to_message(BytesView{encode_control(AskFigures{peer.nonce})});
    peer.owes = peer.socket && peer.socket->send(question);
}

bool FiguresAsker::read_answer(Peer& peer, std::string& document) {
    while (auto received = receive_frames(*peer.socket, 1, limits::control_bytes_max)) {
        if (received->overlong) continue;
        auto frame = decode_control(received->frames.front().bytes());
        auto* figures = frame ? std::get_if<Figures>(&*frame) : nullptr;
        if (figures == nullptr || figures->nonce != peer.nonce) continue;
        peer.owes = false;
        document = std::string{figures->json.text()};
        return true;
    }
    return false;
}

std::map<NodeId, std::string> FiguresAsker::ask(const Registrations& nodes, std::chrono::milliseconds patience) {
    std::map<NodeId, std::string> documents;
    std::erase_if(peers_, [&](const auto& peer) { return !nodes.contains(peer.first); });
    for (const auto& [id, at] : nodes) {
        documents[id];
        auto& peer = peers_[id];
        if (!peer) peer = std::make_unique<Peer>();
        put_question(*peer, at);
    }
    const auto until = std::chrono::steady_clock::now() + patience;
    for (;;) {
        PollSet set;
        bool awaited = false;
        for (auto& [id, peer] : peers_) {
            if (!peer->owes) continue;
            set.add(*peer->socket, peer->readable);
            awaited = true;
        }
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
        if (!awaited || left.count() <= 0) return documents;
        set.wait(left);
        for (auto& [id, peer] : peers_) {
            if (peer->owes && peer->readable) read_answer(*peer, documents[id]);
        }
    }
}

}  // namespace anel
