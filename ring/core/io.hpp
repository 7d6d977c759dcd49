// Inputs and actions: what goes into the core, and what it wants done. The program around the core (the daemon, or the
// simulator) performs the actions one by one, in their order: Daemon::step(). Inputs go to handle() in node.cpp.
#pragma once

#include <set>
#include <string>
#include <variant>

#include "common/blob.hpp"
#include "common/client_protocol.hpp"
#include "common/instant.hpp"
#include "ring/core/clients/sender.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Names one link, a PAIR socket of this node. Counted from 1, and never used again while the process lives.
using LinkId = Strong<struct LinkIdTag>;

/// The way back to a client: where its answers go.
struct Connection {
    std::string routing_id;  ///< names the ROUTER's peer: the client, or a proxy for several clients
    /// The frames that came before the request, each with its length in front, in one byte. They are sent back before
    /// the answer. A REQ socket sends an empty frame, and before it a number of the request if it is told to. A proxy
    /// adds one frame for each client behind it.
    std::string envelope;
    friend auto operator<=>(const Connection&, const Connection&) = default;

    /// Whether the client can be sent a message that it did not ask for. A REQ socket would mistake it for its answer.
    [[nodiscard]] bool takes_news() const { return envelope.empty(); }

    /// Whether both are the same socket of a client. A REQ socket may give each request another number.
    [[nodiscard]] bool same_socket(const Connection& other) const {
        return routing_id == other.routing_id && (envelope == other.envelope || route() == other.route());
    }

private:
    /// The envelope without the number of the request, which has 4 bytes and comes right before the empty frame.
    [[nodiscard]] std::string_view route() const {
        std::size_t last = 0;
        std::size_t at = 0;
        while (at < envelope.size() && envelope[at] != 0) {
            last = at;
            at += 1 + static_cast<unsigned char>(envelope[at]);
        }
        constexpr std::size_t number_bytes = 1 + 4;
        return std::string_view{envelope}.substr(0, at - last == number_bytes ? last : at);
    }
};

// --- inputs --------------------------------------------------------------------------------------

/// Time has passed: the moment that next_wakeup() named has come, or any other.
struct Ticked {};
/// Comes only from nodes that are in the ledger's register, so the sender has the same data folder.
struct ControlArrived {
    NodeId from;
    Incarnation incarnation;
    Control message;
};
struct LinkBound {
    LinkId link;
    std::string address;  ///< where the peer may connect; empty: no port was free
};
struct LinkArrived {
    LinkId link;
    LinkMessage message;
};
/// The connection of the peer is gone. Nothing more comes over this link, and what was sent over it may be lost.
struct LinkDropped {
    LinkId link;
};
/// A request of a client: the frame after its envelope.
struct ClientArrived {
    Connection connection;
    Blob frame;
    Sender sender{};
    std::uint64_t rate = 0;  ///< how many bytes a second the sender may push at this node; 0: no limit
};
/// SIGTERM: this node should finish the requests that it accepted, and leave the ring.
struct LeaveAsked {};
/// This node must leave the ring at once, without finishing the requests that it accepted.
struct LeaveForced {};
/// Every round up to `round` is durable. This node's own sync has shown it.
struct BecameDurable {
    Round round;
};
/// The ledger has finished a slow sync, so it has not hung.
struct SyncEnded {
    Duration took;
};
/// The ledger has free space again. Comes some time after CheckFreeSpace, if it does.
struct FreeSpaceFound {};
/// The living nodes, according to the ledger's register. Comes soon after ReadRegister, and by itself when another node
/// registers.
struct LivingNodes {
    std::set<NodeId> nodes;   ///< includes frozen nodes, but not those that are still reading the ledger
    std::uint64_t beats = 0;  ///< changes whenever any node performs a SendHeartbeat
};

// Outcomes. Each is the answer to one action, and they come in the order of those actions. The ledger may answer late,
// so its outcome may find this node in another epoch than its action did.
struct Granted {
    Grant grant;
    History history;
};
struct GrantRefused {
    Epoch newest;            ///< the newest epoch of the ledger
    bool disk_full = false;  ///< there is no space for a new segment
};
struct CaughtUp {
    History history;
};
/// The round is decided, and output.txt has its text.
struct RoundWritten {
    std::uint64_t hash = 0;  ///< of its record
};
enum class DecideRefusal { fenced, disk_full };
struct RoundRefused {
    DecideRefusal why = DecideRefusal::fenced;
};
/// The round's text would begin a new file of the output. Nothing was decided, and the record comes back.
struct OutputFull {
    RoundRecord record;
};
struct Rotated {
    SegmentNumber segment;
};
struct SegmentStateRead {
    SegmentNumber segment;
    SegmentState state;
};

using Input = std::variant<Ticked, ControlArrived, LinkBound, LinkArrived, LinkDropped, ClientArrived, LeaveAsked,
                           LeaveForced, BecameDurable, SyncEnded, FreeSpaceFound, LivingNodes, Granted, GrantRefused,
                           CaughtUp, RoundWritten, RoundRefused, OutputFull, Rotated, SegmentStateRead>;

// --- actions -------------------------------------------------------------------------------------

struct SendControl {
    NodeId to;
    Control message;
};
/// Binds a new PAIR socket on a new port. Outcome: LinkBound, with its address.
struct BindLink {
    LinkId link;
};
struct ConnectLink {
    LinkId link;
    std::string address;
};
struct CloseLink {
    LinkId link;
};
struct SendLink {
    LinkId link;
    LinkMessage message;
    /// For a token: spill this node's bid to the volume, if that is possible (spilled_bids.hpp).
    bool spill_bid = false;
};
struct ReplyClient {
    Connection connection;
    ClientReply reply;
    friend bool operator==(const ReplyClient&, const ReplyClient&) = default;
};
/// Reads the ledger's register. LivingNodes follows.
struct ReadRegister {};
/// Records in the register that a working ring exists, for living nodes that cannot reach it.
struct SendHeartbeat {};
/// Takes this node off the register, so that nobody waits for it any more.
struct Deregister {};
/// Ledger::grant, then Ledger::read_until. Outcome: Granted, or GrantRefused.
struct AskGrant {
    Epoch highest_named;
    Round applied;
};
/// Ledger::read_until. Outcome: CaughtUp.
struct CatchUp {
    Round applied;
    Epoch epoch;
};
/// Ledger::commit. Outcome: RoundWritten, RoundRefused, or OutputFull.
struct DecideRound {
    SegmentNumber segment;
    RoundRecord record;
};
/// Ledger::sync. BecameDurable follows, perhaps much later, or this node ends because the sync failed. The daemon
/// starts the sync before it next sends over a link or waits for input, so that one sync serves several rounds.
struct MakeDurable {
    SegmentNumber segment;
    Round round;
};
/// Ledger::rotate. Outcome: Rotated, or RoundRefused.
struct RotateSegment {
    SegmentNumber current;
    Round last;
    /// The time of the round that begins a new file of the output; none: the current file stays in use.
    std::optional<WallTime> new_output;
};
/// Ledger::checkpoint with Node::snapshot().
struct WriteCheckpoint {};
/// Ledger::has_free_space. If there is space, FreeSpaceFound follows, else nothing.
struct CheckFreeSpace {
    std::size_t bytes = 0;
};
/// Ledger::segment_state. Outcome: SegmentStateRead.
struct ReadSegmentState {
    SegmentNumber segment;
    bool may_be_stale = false;  ///< Ledger::last_known_state will do
};
/// This node has left the ring and can end.
struct Stop {};

using Action = std::variant<SendControl, BindLink, ConnectLink, CloseLink, SendLink, ReplyClient, ReadRegister,
                            SendHeartbeat, Deregister, AskGrant, CatchUp, DecideRound, MakeDurable, RotateSegment,
                            WriteCheckpoint, CheckFreeSpace, ReadSegmentState, Stop>;
using Actions = std::vector<Action>;

template <class... Kinds>
[[nodiscard]] bool is_one_of(const auto& variant) {
    return (std::holds_alternative<Kinds>(variant) || ...);
}
/// The ledger answers each such action with exactly one input.
inline constexpr auto asks_ledger = [](const auto& action) {
    return is_one_of<AskGrant, CatchUp, DecideRound, RotateSegment, ReadSegmentState>(action);
};
[[nodiscard]] inline bool is_ledger_answer(const Input& input) {
    return is_one_of<Granted, GrantRefused, CaughtUp, RoundWritten, RoundRefused, OutputFull, Rotated,
                     SegmentStateRead>(input);
}
[[nodiscard]] inline bool has_outcome(const Action& action) {
    return asks_ledger(action) || is_one_of<BindLink>(action);
}

}  // namespace anel
