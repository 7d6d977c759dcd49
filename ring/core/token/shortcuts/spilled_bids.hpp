// To keep the token small, a large bid can be "spilled" to disk. The bidder writes the frames to a file that every
// member can read, and the token carries only their length and hash.
//
// A node has at most one outstanding bid, so it reuses a single file. Safety does not depend on that file: the member
// that closes the round only uses its contents if they match the hash. A paused process can cause a mismatch by writing
// or reading too late. In that case, the epoch ends and all bids are resubmitted.
#pragma once

#include <span>

#include "ring/core/messages.hpp"

namespace anel {

/// The interface through which a node writes its own bid file and reads those of other nodes.
class BidStore {
public:
    BidStore() = default;
    BidStore(const BidStore&) = delete;
    BidStore& operator=(const BidStore&) = delete;
    virtual ~BidStore() = default;
    /// Writes `chunks` to this node's file. Returns false on failure, in which case the bid stays on the token.
    [[nodiscard]] virtual bool put(std::span<const Blob> chunks) = 0;
    /// Reads up to `bytes` from the start of a node's file. The result is shorter if the file is truncated or
    /// unreadable.
    [[nodiscard]] virtual Blob get(NodeId node, std::size_t bytes) = 0;
};

/// Moves the frames of this node's own bid from the token to its file.
void spill_bid(Token& token, NodeId self, BidStore& store);

/// Loads the spilled bids from their files if this node is about to close the round. If a file does not match its hash,
/// the bid stays empty and Bid::is_away() returns true.
void fetch_bids(Token& token, NodeId self, BidStore& store);

}  // namespace anel
