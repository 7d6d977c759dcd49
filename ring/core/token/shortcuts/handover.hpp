// Handover: if one other member supplies all the messages for several rounds, the token moves to that member.
//
// This saves the wake and the notice for each of its later messages. It is safe because the token simply travels along
// the ring, and any member may open the next round.
#pragma once

#include <optional>

#include "ring/core/messages.hpp"

namespace anel {

class Handover {
public:
    /// @param bidder  set if the round consists of one member's direct bid
    void round_closed(std::optional<NodeId> bidder) {
        rounds_ = !bidder ? 0 : bidder == bidder_ ? rounds_ + 1 : 1;
        bidder_ = bidder;
    }
    /// Returns true, and starts counting again, if the token should move now.
    /// @param woken_by  a bit mask of the members that have asked for the token
    [[nodiscard]] bool take_if_due(std::uint64_t woken_by) {
        if (rounds_ < rounds_min || (woken_by & ~bit_of(*bidder_)) != 0) return false;
        rounds_ = 0;
        return true;
    }

private:
    /// Client libraries wait longer than this before they switch nodes, so a single client does not have to reconnect.
    static constexpr unsigned rounds_min = 6;

    std::optional<NodeId> bidder_;
    unsigned rounds_ = 0;  ///< the number of consecutive rounds supplied by `bidder_`
};

}  // namespace anel
