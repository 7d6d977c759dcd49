// Direct bids: a member sends the holder a copy of its messages in a wake, and gets the result back in a DurableNotice.
//
// This replaces two laps with two messages, however large the ring is.
//
// It is safe because the member keeps the originals until they are written, and a round drops any message that is
// already written. A wake can therefore be lost, repeated or late. The results also stay on the token for the next lap.
#pragma once

#include <algorithm>
#include <map>

#include "common/protocol/limits.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/token/results.hpp"

namespace anel {

/// The holder's side. Clients::add_copies() is the member's side.
class DirectBids {
public:
    void add(NodeId from, const Wake& wake) {
        if (!wake.entries.empty()) copies_.insert_or_assign(from, Bid{from, wake.entries, {wake.frames}});
    }
    [[nodiscard]] bool has_copies() const { return !copies_.empty(); }
    /// Skips members that already have a bid in the round, because their current or next bid has the same messages.
    void move_copies_to(std::vector<Bid>& bids) {
        for (auto& [node, copy] : copies_) {
            if (std::ranges::count(bids, node, &Bid::node) == 0) bids.push_back(std::move(copy));
        }
        copies_.clear();
    }
    /// Call this when a lap is under way, in which the members bid for themselves.
    void forget_copies() { copies_.clear(); }

    /// Adds the results that `member` has not been sent yet. Returns false if they do not all fit in the notice.
    [[nodiscard]] bool add_results(NodeId member, const std::vector<ClosedRound>& closed, DurableNotice& notice) {
        auto& sent = results_sent_[member];
        std::size_t weight = 0;
        for (const auto& round : closed) {
            if (!round.result || round.result->round <= sent.round) continue;
            auto rest = rest_after(sent, *round.result);
            weight += weight_of(rest);
            if (weight > weight_max) return false;
            sent.round = rest.round;
            sent.sequence = Sequence{rest.first.value + rest.count - 1};
            notice.results.push_back(std::move(rest));
        }
        return true;
    }

private:
    /// As measured by weight_of(). Each unit of weight needs at most 189 bytes plus the length of a client id.
    static constexpr std::size_t weight_max = 256;
    static_assert(weight_max * (limits::client_id_bytes_max + 189) < limits::control_bytes_max);

    std::map<NodeId, Bid> copies_;
    std::map<NodeId, Tip> results_sent_;  ///< the last result sent to each member
};

}  // namespace anel
