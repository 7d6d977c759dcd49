// A shortcut of the strict ring: a candidate does not send large bids around the ring, only to get them back.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "ring/core/messages.hpp"

namespace anel {

/// Holds the frames of large bids while the token is away. The token still lists these bids with their sizes and
/// earliest timestamps, which is all that the vote needs.
///
/// For example, node 0 is the candidate, and keeps its bid of 500 kB. If it wins, it puts the frames back when the
/// token returns, and writes them. If node 1 replaces it, the votes start again, so the token passes node 0 once more on
/// its way to node 1. Node 0 then puts the frames back, and they travel with the token.
class KeptBids {
public:
    /// Takes the frames out of every bid of at least `bytes_min` bytes.
    void keep(OpenRound& round, std::size_t bytes_min) {
        for (auto& bid : round.bids) {
            if (!bid.is_kept() && bid.bytes() >= bytes_min) frames_[bid.node] = std::exchange(bid.chunks, {});
        }
    }
    /// Returns all kept frames to the round from which they were taken.
    void put_back(OpenRound& round) {
        for (auto& bid : round.bids) {
            if (auto kept = frames_.extract(bid.node)) bid.chunks = std::move(kept.mapped());
        }
    }

private:
    std::map<NodeId, std::vector<Blob>> frames_;  ///< Bid::chunks, by bidder
};

}  // namespace anel
