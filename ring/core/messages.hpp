// What nodes say to each other: control messages over the CLUSTER_PORT, and the token with its acks over links.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "anel/ids.hpp"
#include "common/blob.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

struct Member {
    NodeId id;
    Incarnation incarnation;
    std::string link_address;  ///< what its predecessor connects to: numeric address and public key (Links::bind)
    friend bool operator==(const Member&, const Member&) = default;
};

/// A node's bit in a set of nodes that is stored as 64 bits, such as the votes of a round.
[[nodiscard]] constexpr std::uint64_t bit_of(NodeId node) { return std::uint64_t{1} << node.value; }

/// The members of an epoch in ascending id order, which is the order of the ring.
struct View {
    Epoch epoch;
    NodeId coordinator;
    SegmentNumber segment;  ///< the first one of the epoch
    std::vector<Member> members;
    friend bool operator==(const View&, const View&) = default;

    /// Null if the node is no member.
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
    // The neighbours of a member. The first member follows the last.
    [[nodiscard]] const Member& successor(NodeId member) const { return after(member, 1); }
    [[nodiscard]] const Member& predecessor(NodeId member) const { return after(member, members.size() - 1); }

private:
    [[nodiscard]] const Member& after(NodeId member, std::size_t hops) const {
        return members[(static_cast<std::size_t>(find(member) - members.data()) + hops) % members.size()];
    }
};

/// One client's frame in a bid.
struct BidEntry {
    /// Of the session under which it was accepted; for a hello, of the session by which it was judged.
    Round session_epoch;
    std::uint32_t bytes = 0;  ///< length of the frame
    friend bool operator==(const BidEntry&, const BidEntry&) = default;
};

// --- control messages: each may be lost, repeated, late -----------------------------------------

/// Candidate to all living nodes: answer if you want to be in the next view.
struct Call {
    CallId call;             ///< a random number; each answer repeats it
    Epoch highest;           ///< the highest epoch the candidate knows
    bool disk_full = false;  ///< a grant found no space: its own, or that of a candidate that said so
    friend bool operator==(const Call&, const Call&) = default;
};
/// To the candidate: I am here, and this is the address of my new link, for my predecessor.
struct Answer {
    CallId call;
    Epoch highest;
    std::string link_address;
    friend bool operator==(const Answer&, const Answer&) = default;
};
/// To a node that called: my ring works. Ask its coordinator to let you in.
struct RingWorks {
    Epoch epoch;
    NodeId coordinator;
    friend bool operator==(const RingWorks&, const RingWorks&) = default;
};
/// To a coordinator: let me into the ring. To the members of an epoch: is there a newer one?
struct Join {
    Epoch highest;
    friend bool operator==(const Join&, const Join&) = default;
};
/// Coordinator to members: this is the view of a new epoch.
struct NewView {
    View view;
    friend bool operator==(const NewView&, const NewView&) = default;
};
/// Member to coordinator: I have applied all that was decided before this epoch, and both my links work.
struct Ready {
    Epoch epoch;
    friend bool operator==(const Ready&, const Ready&) = default;
};

/// `fenced` also stands for a token that this node cannot use: a result or a vote is missing on it.
enum class SuspectReason { link_dropped, token_overdue, join, leave, fenced, link_failed, start_overdue, bid_lost };

/// Member to members: this epoch has to end, and why.
struct Suspect {
    Epoch epoch;
    SuspectReason reason = SuspectReason::token_overdue;
    NodeId about;  ///< the node that it is about: its link dropped, it wants to join, or it leaves
    friend bool operator==(const Suspect&, const Suspect&) = default;
};
/// To the member where the token seems to rest: I have work. With it may come copies of the first pushes that wait at
/// the sender. They are copies only. The sender bids the same pushes itself unless a round has them, so a wake may be
/// lost, repeated or late.
struct Wake {
    Epoch epoch;
    std::vector<BidEntry> entries;
    Blob frames;       ///< of the entries, one after the other
    bool all = false;  ///< the sender has no other work, so the token need not come
    friend bool operator==(const Wake&, const Wake&) = default;
};
/// The holder's answer to a member that needs the token: I am alive, and will forward it. A member whose whole work
/// came with the wake hears instead that its round is durable.
struct WakeAck {
    Epoch epoch;
    friend bool operator==(const WakeAck&, const WakeAck&) = default;
};
/// Every round up to `round` is durable. This is true in every epoch.
struct DurableNotice {
    Round round;
    Epoch epoch;
    /// If the sender still holds the token: the results on it that this receiver has not been sent yet.
    std::vector<RoundResult> results;
    friend bool operator==(const DurableNotice&, const DurableNotice&) = default;
};
/// I am alive, but the ring has to wait until my ledger answers. It is repeated for as long as that holds.
struct Waiting {
    Epoch epoch;               ///< of which the sender is a member; 0: it is a candidate, and waits for its grant
    bool ledger_away = false;  ///< the servers of a remote ledger take much longer than usual
    friend bool operator==(const Waiting&, const Waiting&) = default;
};

using Control =
    std::variant<Call, Answer, RingWorks, Join, NewView, Ready, Suspect, Wake, WakeAck, DurableNotice, Waiting>;

// --- link messages -------------------------------------------------------------------------------

/// Predecessor to successor, repeated until the welcome comes. Nothing else travels over the link before.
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
/// Successor to predecessor: this hop has arrived, so do not send it again. Sent when the token rests here, or when the
/// hop came a second time.
struct HopAck {
    Epoch epoch;
    Hop hop;
    friend bool operator==(const HopAck&, const HopAck&) = default;
};

/// Identifies a spilled bid: the bytes that its bidder last wrote to its own file on the volume.
struct SpilledBytes {
    std::uint64_t bytes = 0;
    std::uint64_t hash = 0;  ///< XXH3 of those bytes
    friend bool operator==(const SpilledBytes&, const SpilledBytes&) = default;
};

/// What a node puts into the open round: the requests of its clients. They follow each other in `chunks`; no frame is
/// empty, and none crosses from one chunk into the next. If they were spilled to the volume, the token carries no
/// chunks, and the member that closes the round reads them there (spilled_bids.hpp).
struct Bid {
    NodeId node;
    std::vector<BidEntry> entries;
    std::vector<Blob> chunks;
    std::optional<SpilledBytes> spilled = std::nullopt;
    /// Its frames are on the volume, and were not read from there, or could not be.
    [[nodiscard]] bool is_away() const { return spilled && chunks.empty(); }
    [[nodiscard]] std::size_t bytes() const {
        if (is_away()) return spilled->bytes;
        std::size_t sum = 0;
        for (const auto& chunk : chunks) sum += chunk.size();
        return sum;
    }
    friend bool operator==(const Bid&, const Bid&) = default;
};

/// The round that gathers bids. It has no number before it is decided, so `opened`, a hop, serves as its name.
struct OpenRound {
    Hop opened;
    NodeId opener;
    std::uint64_t votes = 0;  ///< bit_of() each node that has voted
    bool full = false;        ///< a member could not bid as it wanted, so another one opens the next round
    std::vector<Bid> bids;    ///< without the opener's own, which is added when the round is closed
    friend bool operator==(const OpenRound&, const OpenRound&) = default;
};

/// The result of a closed round. It makes one lap, so that every member applies it.
struct ClosedRound {
    Hop opened;  ///< the round's name, by which a bidder knows its own
    NodeId writer;
    /// The writer's current segment. The next round is decided there, even if this round was not.
    SegmentNumber segment;
    bool disk_full = false;             ///< there was no space, and nothing was written
    std::optional<RoundResult> result;  ///< none: nothing in the round was new, so nothing was decided
    bool checkpoint = false;  ///< its writer begins a checkpoint with this round, so no other member need do so soon
    friend bool operator==(const ClosedRound&, const ClosedRound&) = default;
};

/// The one message that goes round the ring. It gathers bids in `open`, and brings results in `closed`.
struct Token {
    Epoch epoch;
    Hop hop;
    std::optional<OpenRound> open;
    std::vector<ClosedRound> closed;
    friend bool operator==(const Token&, const Token&) = default;
};

using LinkMessage = std::variant<LinkHello, LinkWelcome, HopAck, Token>;

}  // namespace anel
