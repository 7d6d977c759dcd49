// Watches the inputs and actions of the core. It counts them for the metrics, and logs each view change with its
// reason.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/log_limit.hpp"
#include "common/base/result.hpp"
#include "common/os/log.hpp"
#include "programs/aneld/monitoring/histogram.hpp"
#include "ring/core/io.hpp"
#include "ring/core/node.hpp"
#include "ring/core/token_seen.hpp"
#include "ring/transport/counters.hpp"

namespace anel {

// Measures the size of each push, and the latency from accepting a push to sending its ack.
//
// Only one push per client is timed at a time, so a fixed-size table is enough. For example, if a client sends pushes
// 1, 2 and 3 at once, only push 1 is timed. Once push 1 is acknowledged, the next push to arrive is timed.

class AckTimer {
public:
    /// @param batches  records the number of messages in each push
    void arrived(const ClientArrived& arrived, Instant now, Histogram& batches);
    /// @param latencies  records the latency of each ack, in microseconds
    void replied(const ReplyClient& reply, Instant now, Histogram& latencies);

private:
    struct Sample {
        std::uint64_t who = 0;   ///< hash of the client id (or of the connection, for plain text); 0 if unused
        std::uint64_t last = 0;  ///< the client sequence whose ack ends the measurement
        Instant since{};
    };
    [[nodiscard]] Sample& sample_of(std::uint64_t who) { return samples_[who % samples_.size()]; }
    void begin(std::uint64_t who, std::uint64_t last, Instant now);
    void end(std::uint64_t who, std::uint64_t last, Instant now, Histogram& latencies);
    void forget(std::uint64_t who);

    std::array<Sample, 1024> samples_{};
};

// What a node has recently done with the token. The status page merges the histories of all nodes into its diagram.

struct TokenEvent {
    enum class Kind {
        hop,     ///< the node forwarded `token`, which carried the result of `round` unless that is 0
        write,   ///< the node wrote `round`, after it had received `token`
        fenced,  ///< the ledger refused a write, because the epoch of `token` had ended
    };
    Kind kind = Kind::hop;
    TokenSeen token;
    Round round;
    std::uint64_t messages = 0;  ///< how many messages the node wrote
    Sequence first;              ///< the first of them
};

/// A circular buffer. Its slots keep their memory, so recording an event rarely allocates.
class TokenHistory {
public:
    void add(TokenEvent::Kind kind, const TokenSeen& token, Round round = {}, std::uint64_t messages = 0,
             Sequence first = {}) {
        auto& event = events_[added_++ % events_.size()];
        event.kind = kind;
        event.token = token;
        event.round = round;
        event.messages = messages;
        event.first = first;
    }
    [[nodiscard]] std::size_t size() const { return std::min(added_, events_.size()); }
    /// @param age  0 for the newest event; must be less than size()
    [[nodiscard]] const TokenEvent& recent(std::size_t age) const {
        return events_[(added_ - 1 - age) % events_.size()];
    }

private:
    std::array<TokenEvent, 24> events_;  ///< about seven seconds at the demo's pace
    std::size_t added_ = 0;
};

struct RingCounters {
    std::uint64_t tokens_received = 0;
    std::uint64_t rounds_decided = 0;
    std::uint64_t messages_decided = 0;
    std::uint64_t output_bytes = 0;
    std::uint64_t rounds_fenced = 0;
    std::uint64_t rounds_disk_full = 0;
    std::uint64_t grants = 0;
    std::uint64_t grants_refused = 0;
    std::uint64_t views = 0;
    std::uint64_t unplanned_views = 0;  ///< those that no node has caused by joining or by leaving gracefully
    std::uint64_t client_frames = 0;
    std::uint64_t acks = 0;
    std::uint64_t rejects = 0;
    std::uint64_t routine_rejects = 0;  ///< the part of `rejects` that clients handle by themselves
    std::uint64_t unusable = 0;         ///< requests that were malformed or too large
    std::uint64_t busys = 0;
    std::uint64_t checkpoints = 0;
    /// The latest range of consecutive messages that this node wrote. The status page uses this range to show which
    /// node wrote a round, because the output does not record that.
    Sequence written_first{1};
    Sequence written_last{0};
};

struct RingHistograms {
    Histogram ack_us;          ///< from the arrival of a push to its ack
    Histogram lap_us;          ///< how long the token takes to circle the ring
    Histogram round_messages;  ///< messages per round decided by this node
    Histogram batch_messages;  ///< messages per push received by this node
};

/// What has become of a member that is missing from the next view.
enum class Departure {
    left,    ///< it shut down gracefully
    died,    ///< its process has ended without leaving
    lost,    ///< it does not respond, and we do not know why yet
    silent,  ///< it is still registered, so it is frozen or cut off
};

/// A view that this node entered, with the reason for the change.
struct ViewSeen {
    Epoch epoch;
    NodeId coordinator;
    std::vector<NodeId> members;
    std::string why;  ///< for example, "node 2 was dropped because it stopped responding"
    std::int64_t wall_us = 0;
    std::map<NodeId, Departure> departures{};
};

class Observer {
public:
    /// Syncs and process pauses are logged if they last at least this long. The value equals the default token timeout.
    static constexpr std::chrono::milliseconds stall{300};
    /// A node warns after refusing clients for this long. On a busy machine, even a normal start takes a few seconds.
    static constexpr std::chrono::seconds no_ring_warning_after{10};

    /// @param has_left  checks whether a member shut down gracefully. We cannot rely on the member's leave message,
    ///     which may be delayed or lost
    /// @param is_registered  checks whether a member's process still exists
    explicit Observer(NodeId self, std::function<bool(const Member&)> has_left = {},
                      std::function<bool(const Member&)> is_registered = {})
        : self_{self}, has_left_{std::move(has_left)}, is_registered_{std::move(is_registered)} {}
    /// The main loop must call this at least twice per `stall` interval. A longer gap is treated as a pause.
    void awake(Instant now);
    void observe(const Input& input, Moment now);
    void observe(const Action& action, Moment now);
    /// Logs how many connections were closed and how many messages were dropped since the last report.
    void observe(const TransportCounters& counters, Instant now);
    /// Raises link_port_warning(), and logs it once for as long as it lasts.
    void link_bind_failed(const Error& error, Instant now);
    /// Explains why this node has no link port. The warning lasts until the node enters a view. One successful bind is
    /// not enough to clear it, because nodes that compete for too few ports take turns at getting one.
    [[nodiscard]] const std::optional<std::string>& link_port_warning() const { return link_port_warning_; }
    /// Call this after a step if may_change_view() returned true for its input.
    void after(const NodeStatus& status, Moment now);
    /// Whether this input can change the view. Most inputs cannot, so the caller can usually skip after().
    [[nodiscard]] bool may_change_view(const Input& input) const;
    [[nodiscard]] const RingCounters& counters() const { return counters_; }
    [[nodiscard]] const RingHistograms& histograms() const { return histograms_; }
    /// The token as it was when this node last received or sent it.
    [[nodiscard]] const TokenSeen& token() const { return token_; }
    /// The most recent views, oldest first.
    [[nodiscard]] const std::deque<ViewSeen>& views() const { return views_; }
    [[nodiscard]] const TokenHistory& history() const { return history_; }

private:
    void suspected(NodeId reporter, const Suspect& suspect);
    void find_leavers();
    /// Whether this view differs from the last one only by nodes that have joined, or have left gracefully.
    [[nodiscard]] bool is_planned(const View& view) const;
    void extend_written_range();
    [[nodiscard]] std::string why_ended(Instant now) const;
    void log_if_slow(std::string_view what, Duration took, Instant now);
    /// Whether the ring has worked without this node between its last view and the epoch `next`.
    [[nodiscard]] bool was_away(Epoch next) const;
    /// Describes which nodes left or joined since the last view, and why. If the members are unchanged, describes what
    /// ended that view.
    [[nodiscard]] std::string why_changed_to(const std::vector<NodeId>& members) const;
    [[nodiscard]] std::map<NodeId, Departure> departures_before(const View& view, Instant now);
    void settle_departures(Instant now);
    void warn_if_refusing(const NodeStatus& status, Instant now);
    /// Remembers the token with which this node starts to write a round or rotate a segment.
    void write_begins(Round round);
    void token_came(const Token& token, Instant now);
    void token_goes(const Token& token, Instant now);
    void client_refused(const Refusal& refusal, Instant now);

    /// The round that is currently being committed.
    struct Deciding {
        Sequence first;
        std::uint64_t messages = 0;
        std::uint64_t bytes = 0;
        Instant since;
    };

    /// A killed process closes its connections a moment before it disappears from the register, so we look again later.
    struct LostMember {
        Member member;
        Epoch missing_from;
        Instant look_at;
    };

    NodeId self_;
    std::function<bool(const Member&)> has_left_;
    std::function<bool(const Member&)> is_registered_;
    std::vector<Member> members_;  ///< the members of the last view
    std::deque<LostMember> lost_;
    Epoch heard_of_;  ///< the first epoch after the last view in which, by another node's word, a ring was working
    std::optional<Instant> awake_at_;
    std::optional<Instant> resumed_at_;  ///< when this process last resumed from a pause; reset for each view
    RingCounters counters_;
    Deciding deciding_;
    RingHistograms histograms_;
    AckTimer ack_timer_;
    TokenSeen token_;
    Epoch granted_;  ///< the last epoch that this node coordinated
    TokenSeen writing_token_;
    Round writing_round_;
    TokenHistory history_;
    std::optional<Instant> lap_began_;
    std::deque<ViewSeen> views_;
    TransportCounters logged_;  ///< the value of each counter when it was last logged
    LogLimit log_limit_;
    LogLimit refused_log_;  ///< separate, because its lines say how many were suppressed
    std::optional<std::string> link_port_warning_;
    bool has_logged_link_port_ = false;         ///< the current warning is in the log
    std::string reason_;                        ///< the reason to log for the next view change
    std::map<NodeId, SuspectReason> reported_;  ///< the problem reported for each member of the last view, if any
    std::optional<Epoch> epoch_;
    Phase phase_ = Phase::seeking;
    std::optional<Instant> refusing_since_;  ///< since when clients are turned away, not counting this node's pauses
    bool has_logged_refusing_ = false;
};

}  // namespace anel
