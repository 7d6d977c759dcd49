// Messages between nodes. Control messages use the cluster port, while the token and its acks use links.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/blob.hpp"
#include "ring/core/config.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

struct Member {
    NodeId id;
    Incarnation incarnation;
    std::string link_address;  ///< the numeric address and public key that the predecessor connects to (Links::bind)
    friend bool operator==(const Member&, const Member&) = default;
};

/// Returns a node's bit in a 64-bit node set, such as a round's votes.
[[nodiscard]] constexpr std::uint64_t bit_of(NodeId node) { return std::uint64_t{1} << node.value; }

/// The members of an epoch in ascending id order, which is the order of the ring.
struct View {
    Epoch epoch;
    NodeId coordinator;
    SegmentNumber segment;  ///< the epoch's first segment
    std::vector<Member> members;
    Mode mode = Mode::strict;  ///< fast only if every member has asked for it
    friend bool operator==(const View&, const View&) = default;

    /// Returns null if the node is not a member.
    [[nodiscard]] const Member* find(NodeId node) const {
        const auto found =
            std::find_if(members.begin(), members.end(), [&](const Member& one) { return one.id == node; });
        return found == members.end() ? nullptr : &*found;
    }
    /// Whether this incarnation of the node is a member.
    [[nodiscard]] bool has(NodeId node, Incarnation incarnation) const {
        const auto* member = find(node);
        return member && member->incarnation == incarnation;
    }
    // A member's neighbors in the ring. The order wraps around from the last member to the first.
    [[nodiscard]] const Member& successor(NodeId member) const { return after(member, 1); }
    [[nodiscard]] const Member& predecessor(NodeId member) const { return after(member, members.size() - 1); }

private:
    [[nodiscard]] const Member& after(NodeId member, std::size_t hops) const {
        return members[(static_cast<std::size_t>(find(member) - members.data()) + hops) % members.size()];
    }
};

/// One client's frame in a bid.
struct BidEntry {
    /// Identifies the client's session at the time when the node accepted this request. For a hello, this is the
    /// session to be replaced, or 0 if there is none.
    Round session_epoch;
    std::uint32_t bytes = 0;         ///< length of the frame
    std::optional<KeyDigest> key{};  ///< set for a keyed push, because only its own node knows who sent it
    friend bool operator==(const BidEntry&, const BidEntry&) = default;
};

// --- control messages, which may be lost, duplicated or delayed ----------------------------------

/// Sent by a candidate to invite all live nodes into the next view.
struct Call {
    CallId call;             ///< a random id that each Answer echoes
    Epoch highest;           ///< the highest epoch the candidate knows
    bool disk_full = false;  ///< a candidate has failed to start an epoch because the disk is full
    friend bool operator==(const Call&, const Call&) = default;
};
/// Accepts a Call, and provides the address that the sender's predecessor should connect to.
struct Answer {
    CallId call;
    Epoch highest;
    std::string link_address;
    Mode mode = Mode::strict;  ///< the sender's setting
    friend bool operator==(const Answer&, const Answer&) = default;
};
/// Tells a candidate that a working ring already exists, and that it should send Join to the ring's coordinator.
struct RingWorks {
    Epoch epoch;
    NodeId coordinator;
    friend bool operator==(const RingWorks&, const RingWorks&) = default;
};
/// Asks a coordinator for admission to its ring. Members also send it to each other to discover a newer epoch.
struct Join {
    Epoch highest;
    friend bool operator==(const Join&, const Join&) = default;
};
/// Sent by the coordinator to announce a new epoch's view to its members.
struct NewView {
    View view;
    friend bool operator==(const NewView&, const NewView&) = default;
};
/// Tells the coordinator that a member has applied all rounds from earlier epochs, and that both of its links are up.
struct Ready {
    Epoch epoch;
    friend bool operator==(const Ready&, const Ready&) = default;
};

/// Why a node ends an epoch. `epoch_must_end` is the general reason, used for example when a result or a vote is
/// missing from the token.
enum class SuspectReason { link_dropped, token_overdue, join, leave, epoch_must_end, link_failed, start_overdue };

/// Tells the other members that the epoch must end, and why.
struct Suspect {
    Epoch epoch;
    SuspectReason reason = SuspectReason::token_overdue;
    NodeId about;  ///< the node that failed, is joining, or is leaving
    friend bool operator==(const Suspect&, const Suspect&) = default;
};
/// Tells the last known token holder that the sender has pending requests. The sender may attach its oldest queued
/// pushes, so that the holder can write them directly. The sender keeps the originals until they are written, so a wake
/// can safely be lost, duplicated or delayed.
struct Wake {
    Epoch epoch;
    std::vector<BidEntry> entries;
    Blob frames;       ///< the concatenated frames of `entries`
    bool all = false;  ///< all of the sender's requests are attached, so it does not need the token
    /// A ping only asks for a WakeAck.
    [[nodiscard]] static Wake ping(Epoch epoch) { return {epoch, {}, {}, true}; }
    [[nodiscard]] bool is_ping() const { return all && entries.empty(); }
    friend bool operator==(const Wake&, const Wake&) = default;
};
/// Replies to a Wake, confirming that the sender has the token or is forwarding it. If the Wake carried all of the
/// member's requests, the holder skips this reply and sends only a DurableNotice.
struct WakeAck {
    Epoch epoch;
    bool ledger_away = false;  ///< the token is waiting for a remote ledger that is much slower than usual
    bool relayed = false;      ///< a copy of the reply that the sender got when it woke all members
    friend bool operator==(const WakeAck&, const WakeAck&) = default;
};
/// Announces that every round up to `round` is durable. The announcement remains true even if it arrives in a later
/// epoch.
struct DurableNotice {
    Round round;
    Epoch epoch;
    /// If the sender still holds the token, these are the results that the recipient has not been sent yet.
    std::vector<RoundResult> results;
    friend bool operator==(const DurableNotice&, const DurableNotice&) = default;
};
/// Sent periodically while other nodes are waiting for the sender to finish a slow ledger operation, to show that the
/// sender is still alive.
struct Waiting {
    Epoch epoch;               ///< the sender's epoch, or 0 if it is a candidate waiting for a grant
    bool ledger_away = false;  ///< the remote ledger is responding much more slowly than usual
    friend bool operator==(const Waiting&, const Waiting&) = default;
};

using Control =
    std::variant<Call, Answer, RingWorks, Join, NewView, Ready, Suspect, Wake, WakeAck, DurableNotice, Waiting>;

// --- link messages -------------------------------------------------------------------------------

/// The first message on a link. The predecessor resends it until the successor replies with LinkWelcome.
struct LinkHello {
    Epoch epoch;
    NodeId from;
    Incarnation incarnation;
    friend bool operator==(const LinkHello&, const LinkHello&) = default;
};
struct LinkWelcome {
    Epoch epoch;
    NodeId from;
    Incarnation incarnation;
    friend bool operator==(const LinkWelcome&, const LinkWelcome&) = default;
};
/// Asks the successor whether the token has arrived. It is only sent if the token does not come back promptly.
struct HopQuery {
    Epoch epoch;
    Hop hop;
    friend bool operator==(const HopQuery&, const HopQuery&) = default;
};
/// Answers a HopQuery, if the token with that hop number has arrived.
struct HopAck {
    Epoch epoch;
    Hop hop;
    friend bool operator==(const HopAck&, const HopAck&) = default;
};

/// The client requests that one node contributes to the open round. Their frames are concatenated in `chunks`. A frame
/// is never empty and never spans two chunks.
struct Bid {
    NodeId node;
    std::vector<BidEntry> entries;
    std::vector<Blob> chunks;
    /// The timestamp of the message that sorts first, or nullopt if the bid has only hellos and byes.
    std::optional<Timestamp> earliest = std::nullopt;
    /// Returns the size of the frames, even if they are kept.
    [[nodiscard]] std::size_t bytes() const {
        std::size_t sum = 0;
        for (const auto& entry : entries) sum += entry.bytes;
        return sum;
    }
    /// Returns true if a member has taken the frames off the token for a lap (token/kept_bids.hpp).
    [[nodiscard]] bool is_kept() const { return chunks.empty() && !entries.empty(); }
    friend bool operator==(const Bid&, const Bid&) = default;
};

/// A round that is collecting bids. It has no number until it is decided, so it is identified by the hop at which it
/// was opened.
struct OpenRound {
    Hop opened;
    NodeId candidate;         ///< writes the round if the token comes back to it; at first, the node that opened it
    std::uint64_t votes = 0;  ///< a bit mask of the nodes that have voted for the candidate; see bit_of()
    bool full = false;        ///< some member's requests did not fit, so the candidate can no longer change
    std::vector<Bid> bids;    ///< at most one for each member
    /// The highest TimeoutFactor with which a member has sent these bids. Every later hop gets as much time.
    std::uint64_t timeout_factor = 0;
    [[nodiscard]] std::size_t bytes() const {
        std::size_t sum = 0;
        for (const auto& bid : bids) sum += bid.bytes();
        return sum;
    }
    /// Returns true if a member other than the candidate has bid.
    [[nodiscard]] bool is_shared() const {
        return std::ranges::any_of(bids, [&](const Bid& bid) { return bid.node != candidate; });
    }
    /// Returns Bid::earliest of a member's bid, or nullopt if the member has no messages in this round.
    [[nodiscard]] std::optional<Timestamp> earliest_of(NodeId member) const {
        const auto bid = std::ranges::find(bids, member, &Bid::node);
        return bid == bids.end() ? std::nullopt : bid->earliest;
    }
    friend bool operator==(const OpenRound&, const OpenRound&) = default;
};

/// The result of a closed round. It stays on the token for one lap, so that every member can apply it.
struct ClosedRound {
    Hop opened;  ///< matches OpenRound::opened, so that members can tell which round contained their bid
    NodeId writer;
    /// The writer's current journal segment. The next round must go into this segment, even if nothing was written in
    /// this round.
    SegmentNumber segment;
    bool disk_full = false;             ///< there was no space, and nothing was written
    std::optional<RoundResult> result;  ///< nullopt if nothing was decided, because the round had nothing new
    bool checkpoint = false;  ///< the writer started a checkpoint at this round, so other members need not write one
    bool durable = false;     ///< the writer has synced `result`, and will open the next round when the token returns
    friend bool operator==(const ClosedRound&, const ClosedRound&) = default;
};

/// The message that circulates around the ring. It collects bids in `open` and distributes results in `closed`.
struct Token {
    Epoch epoch;
    Hop hop;
    std::optional<OpenRound> open;
    std::vector<ClosedRound> closed;
    friend bool operator==(const Token&, const Token&) = default;
};

using LinkMessage = std::variant<LinkHello, LinkWelcome, HopQuery, HopAck, Token>;

}  // namespace anel
