#include "ring/transport/guard/outbox.hpp"

#include <algorithm>
#include <utility>

#include "ring/transport/frames.hpp"

namespace anel {

/// Counts toward its peer's load for as long as it exists.
class Outbox::Answer {
public:
    Answer(Blob frame, const Connection& to, std::shared_ptr<Load> load)
        : frame_{std::move(frame)}, load_{std::move(load)}, bytes_{cost_of(frame_, to)} {
        ++load_->answers;
        load_->bytes += bytes_;
    }
    Answer(const Answer&) = delete;
    Answer& operator=(const Answer&) = delete;
    ~Answer() {
        --load_->answers;
        load_->bytes -= bytes_;
    }
    [[nodiscard]] BytesView frame() const { return frame_.bytes(); }
    [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

private:
    /// libzmq takes 64 bytes for each frame, and an answer needs a few small allocations.
    static std::uint64_t cost_of(const Blob& frame, const Connection& to) {
        return 320 + frame.size() + to.envelope.size() + 64 * std::min(to.envelope.size(), envelope_frames_max);
    }

    Blob frame_;
    std::shared_ptr<Load> load_;
    std::uint64_t bytes_;
};

void Outbox::arrived(Connection& from, int descriptor, bool is_in_turn) {
    if (peers_.size() > sweep_at_peers_) sweep();
    auto& peer = peers_[from.routing_id];
    // A client that chooses its routing id keeps it when it reconnects, and may get the same descriptor again.
    const bool is_gone = peer.descriptor != descriptor || (peer.has_ended && peer.load->answers == 0);
    if (peer.descriptor >= 0 && is_gone) peer = {};
    if (std::exchange(peer.descriptor, descriptor) != descriptor && peer.has_ended) cut_(descriptor);
    if (!is_in_turn) return;
    from.turn = ++last_turn_;
    if (!peer.has_ended) peer.turns.try_emplace({from.envelope, from.turn});
}

bool Outbox::send(const Connection& to, Blob frame) {
    if (unswept_bytes_ > bytes_max_ / 16) sweep();
    auto& peer = peers_[to.routing_id];
    if (!peer.has_ended && peer.load->answers >= answers_max) end(peer);
    if (peer.has_ended) return false;
    auto answer = std::make_shared<Answer>(std::move(frame), to, peer.load);
    unswept_bytes_ += answer->bytes();
    return to.turn == 0 ? transmit(to, std::move(answer)) : send_in_turn(peer, to, std::move(answer));
}

bool Outbox::send_in_turn(Peer& peer, const Connection& to, std::shared_ptr<Answer> answer) {
    auto next = peer.turns.find({to.envelope, to.turn});
    if (next == peer.turns.end()) return false;  // the request came on an earlier connection
    next->second = std::move(answer);
    if (next != peer.turns.begin() && std::prev(next)->first.first == to.envelope) return true;
    bool is_sent = true;
    for (; next != peer.turns.end() && next->first.first == to.envelope && next->second; next = peer.turns.erase(next))
        is_sent = transmit(to, std::move(next->second));
    return is_sent;
}

bool Outbox::transmit(const Connection& to, std::shared_ptr<Answer> answer) {
    const auto frame = answer->frame();
    return send_to_peer(router_, to, Blob{std::move(answer), frame});
}

std::uint64_t Outbox::bytes_for(const Connection& to) const {
    const auto found = peers_.find(to.routing_id);
    return found == peers_.end() ? 0 : found->second.load->bytes.load();
}

void Outbox::end(Peer& peer) {
    peer.has_ended = true;
    peer.turns.clear();
    cut_(peer.descriptor);
}

void Outbox::sweep() {
    // A peer without a descriptor cannot be disconnected, so we must remember that its answers have ended.
    std::erase_if(peers_, [](const auto& one) {
        const auto& peer = one.second;
        return peer.load->answers == 0 && peer.turns.empty() && (!peer.has_ended || peer.descriptor >= 0);
    });
    unswept_bytes_ = 0;
    sweep_at_peers_ = 2 * peers_.size() + 1024;
    const auto bytes_of = [](const auto& one) { return one.second.has_ended ? 0 : one.second.load->bytes.load(); };
    while (true) {
        std::uint64_t total = 0;
        for (const auto& one : peers_) total += bytes_of(one);
        if (total <= bytes_max_) return;
        end(std::ranges::max_element(peers_, {}, bytes_of)->second);
    }
}

}  // namespace anel
