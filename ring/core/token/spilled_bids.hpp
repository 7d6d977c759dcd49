// Spilled bids. The frames of a large bid need not travel with the token. The bidder writes them to a file that every
// member can read, and the token carries their length and hash.
//
// A node has one bid in the ring at a time, so it has one file for them and overwrites it with its next bid. Nothing
// depends on what is in it: the member that closes a round takes the bytes only if they match the hash on the token. If
// they do not, because a paused process wrote or read too late, the epoch ends and all bids are made again
// (docs/decisions/0014).
#pragma once

#include <span>

#include "ring/core/messages.hpp"

namespace anel {

/// The bid files of all nodes of a ring, as one of them sees them.
class BidStore {
public:
    BidStore() = default;
    BidStore(const BidStore&) = delete;
    BidStore& operator=(const BidStore&) = delete;
    virtual ~BidStore() = default;
    /// Writes `chunks` one after the other to this node's own file. @return false: it cannot, and the bid travels with
    /// the token.
    [[nodiscard]] virtual bool put(std::span<const Blob> chunks) = 0;
    /// Reads the first `bytes` bytes of a node's file. Fewer if the file is shorter or cannot be read.
    [[nodiscard]] virtual Blob get(NodeId node, std::size_t bytes) = 0;
};

/// Moves the frames of this node's own bid from the token to its file.
void spill_bid(Token& token, NodeId self, BidStore& store);

/// Reads the frames back when the token is at the member that closes the round. A bid whose bytes do not match its hash
/// is left without frames (Bid::is_away()).
void fetch_bids(Token& token, NodeId self, BidStore& store);

}  // namespace anel
