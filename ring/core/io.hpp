// The core's inputs and actions. Inputs are dispatched by handle() in node.cpp. The driver (ring/driver/driver.hpp)
// performs the resulting actions one at a time, in order.
#pragma once

#include <set>
#include <string>
#include <variant>

#include "common/base/blob.hpp"
#include "common/base/instant.hpp"
#include "common/protocol/client_protocol.hpp"
#include "ring/core/clients/refusal.hpp"
#include "ring/core/clients/sender.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Identifies a link, which is a PAIR socket to a neighbor. Ids start at 1 and are never reused within a process.
using LinkId = Strong<struct LinkIdTag>;

/// The return address for replies to a client.
struct Connection {
    std::string routing_id;  ///< identifies the ROUTER socket's peer, which is a client or a proxy
    /// The frames that preceded the request, each with a one-byte length prefix. They are echoed in front of the reply.
    /// A REQ socket sends an optional request id followed by an empty frame. A proxy adds a frame that identifies the
    /// client.
    std::string envelope;
    std::uint64_t turn = 0;  ///< orders the answers to plain text (see Outbox); comparisons ignore it
    friend auto operator<=>(const Connection& one, const Connection& other) {
        return std::tie(one.routing_id, one.envelope) <=> std::tie(other.routing_id, other.envelope);
    }
    friend bool operator==(const Connection& one, const Connection& other) { return (one <=> other) == 0; }

    /// Returns true if the client can receive unsolicited messages. A REQ socket would mistake them for replies.
    [[nodiscard]] bool takes_news() const { return envelope.empty(); }

    /// Returns true if both refer to the same client socket, ignoring any REQ request id.
    [[nodiscard]] bool same_socket(const Connection& other) const {
        return routing_id == other.routing_id && (envelope == other.envelope || route() == other.route());
    }

private:
    /// Returns the envelope without the request id, which is the 4-byte frame just before the empty frame.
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

/// A timer tick. It is due at next_wakeup(), but may be delivered at any time.
struct Ticked {};
/// A control message. Only registered nodes can send one, so the sender is known to share this node's ledger.
struct ControlArrived {
    NodeId from;
    Incarnation incarnation;
    Control message;
};
struct LinkBound {
    LinkId link;
    std::string address;  ///< the address for the peer to connect to, or empty if no port was free
};
struct LinkArrived {
    LinkId link;
    LinkMessage message;
};
/// The peer has disconnected. Nothing more will arrive on this link, and messages sent on it may have been lost.
struct LinkDropped {
    LinkId link;
};
/// A client request. `frame` does not include the envelope.
struct ClientArrived {
    Connection connection;
    Blob frame;
    Sender sender{};
    std::uint64_t rate = 0;  ///< the sender's rate limit in bytes per second, or 0 for unlimited
    Blob options{};          ///< the frame before a plain text message, if there was one
};
/// Delivered on SIGTERM. This node should finish the requests that it accepted, and leave the ring.
struct LeaveAsked {};
/// This node must leave the ring at once, without finishing the requests that it accepted.
struct LeaveForced {};
/// This node's sync has completed, so every round up to `round` is durable.
struct BecameDurable {
    Round round;
};
/// The ledger has finished a slow sync, which shows that it is still making progress.
struct SyncEnded {
    Duration took;
};
/// A CheckFreeSpace action has found enough free space.
struct FreeSpaceFound {};
/// See Ledger::has_foreign_text.
struct ForeignTextFound {};
/// The live nodes according to the register. Delivered after ReadRegister, and whenever another node registers.
struct LivingNodes {
    std::set<NodeId> nodes;   ///< includes frozen nodes, but not those that are still reading the ledger
    std::uint64_t beats = 0;  ///< changes whenever any node performs a SendHeartbeat
};

// Each of the following inputs is the outcome of one action. Outcomes arrive in the same order as their actions. The
// ledger can be slow, so the node may be in a different epoch by the time an outcome arrives.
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
/// The round has been decided and written to output.txt.
struct RoundWritten {
    std::uint64_t hash = 0;  ///< the hash of the round's record
};
enum class DecideRefusal { epoch_must_end, disk_full };
struct RoundRefused {
    DecideRefusal why = DecideRefusal::epoch_must_end;
};
/// The output file must be rotated before this round. Nothing was decided, and the record is returned for a retry.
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

using Input =
    std::variant<Ticked, ControlArrived, LinkBound, LinkArrived, LinkDropped, ClientArrived, LeaveAsked, LeaveForced,
                 BecameDurable, SyncEnded, FreeSpaceFound, LivingNodes, Granted, GrantRefused, CaughtUp, RoundWritten,
                 RoundRefused, OutputFull, Rotated, SegmentStateRead, ForeignTextFound>;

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
};
using Reply = std::variant<Welcome, Ack, KeyedAck, TextOk, ByeReply, Refusal, StatusReply, NodesReply, Compared>;
struct ReplyClient {
    Connection connection;
    Reply reply;
    friend bool operator==(const ReplyClient&, const ReplyClient&) = default;
};
/// Reads the node register. Outcome: LivingNodes.
struct ReadRegister {};
/// Writes a heartbeat to the register, so that nodes that cannot reach this ring know that it is working.
struct SendHeartbeat {};
/// Removes this node from the register, so that the others stop waiting for it.
struct Deregister {};
/// Calls Ledger::grant and then Ledger::read_until. Outcome: Granted or GrantRefused.
struct AskGrant {
    Epoch highest_named;
    Round applied;
};
/// Calls Ledger::read_until. Outcome: CaughtUp.
struct CatchUp {
    Round applied;
    Epoch epoch;
};
/// Calls Ledger::commit. Outcome: RoundWritten, RoundRefused or OutputFull.
struct DecideRound {
    SegmentNumber segment;
    RoundRecord record;
};
/// Calls Ledger::sync. BecameDurable follows eventually, unless the sync fails and the node exits. The driver defers
/// the sync until it is about to send on a link or wait for input, so that one sync can cover several rounds.
struct MakeDurable {
    SegmentNumber segment;
    Round round;
};
/// Calls Ledger::rotate. Outcome: Rotated or RoundRefused.
struct RotateSegment {
    SegmentNumber current;
    Round last;
    /// If set, the output file is rotated too, and this is the time of the new file's first round.
    std::optional<WallTime> new_output;
};
/// Calls Ledger::checkpoint with Node::snapshot().
struct WriteCheckpoint {};
/// Calls Ledger::has_free_space. FreeSpaceFound follows only if there is enough space.
struct CheckFreeSpace {
    std::size_t bytes = 0;
};
/// Calls Ledger::segment_state. Outcome: SegmentStateRead.
struct ReadSegmentState {
    SegmentNumber segment;
    bool may_be_stale = false;  ///< if true, a cached result from Ledger::last_known_state is acceptable
};
/// This node has left the ring and can exit.
struct Stop {};

using Action = std::variant<SendControl, BindLink, ConnectLink, CloseLink, SendLink, ReplyClient, ReadRegister,
                            SendHeartbeat, Deregister, AskGrant, CatchUp, DecideRound, MakeDurable, RotateSegment,
                            WriteCheckpoint, CheckFreeSpace, ReadSegmentState, Stop>;
using Actions = std::vector<Action>;
/// What performing an action gives: the next input for the core, nullopt if there is none yet, or a fatal error.
using ActionOutcome = Result<std::optional<Input>>;

/// Returns true if the action is a ledger call whose outcome comes back as exactly one input.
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
