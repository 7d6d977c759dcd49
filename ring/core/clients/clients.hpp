// Tracks this node's clients, their accepted requests, and the replies that they are waiting for.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/core/clients/hellos.hpp"
#include "ring/core/clients/keyed_requests.hpp"
#include "ring/core/clients/pushes.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Accepts client requests, collects them into bids, and replies when their round is durable.
///
/// For example, client "tea" pushes its messages 4 and 5 to node 1:
/// 1. Daemon::take_clients() reads the batch from the socket, and arrived() validates and queues it.
/// 2. When the token arrives, make_bid() adds the batch to the open round. The batch also stays in the queue.
/// 3. The holder decides round 9, which contains both messages. The token carries the result to node 1, where
///    apply_round() updates the session table and schedules a cumulative ack for message 5. The ack includes the ledger
///    sequences of both messages.
/// 4. bid_round_closed() removes the batch from the queue, because the session table now shows it as written.
/// 5. When the holder's sync completes, the token or a DurableNotice tells node 1 that round 9 is durable, and
///    durable_raised() sends the ack.
///
/// In fast mode, steps 2 to 4 differ if the token is idle at another node. In that case, add_copies() attaches a copy of
/// the batch to the wake message. The holder writes the copy and returns the result in the DurableNotice, and
/// apply_round() removes the batch from the queue.
///
/// If "tea" later resends 4 and 5, arrived() finds them in the session table and acks them again. This second ack
/// reports only the ledger sequence of message 5, because the table does not store earlier ones.
///
/// This class wires together the following components. Each depends only on those listed above it.
///
///     KnownClients   tracks the clients that have sent a hello to this node
///     RequestQueue   holds undecided requests, and builds bids
///     Answers        sends replies, immediately or once a round is durable
///     Polls          confirms that the node's tables are up to date
///     Hellos         accepts or rejects hellos
///     Pushes         accepts, acks or rejects pushes and byes
///     KeyedRequests  does the same for requests without a session: plain text, and pushes with an idempotency key
class Clients {
public:
    explicit Clients(Context& context) : context_{context} {}
    Clients(const Clients&) = delete;  // the members hold references to each other
    Clients& operator=(const Clients&) = delete;
    ~Clients() = default;

    /// Handles one client frame. The request is either rejected immediately, or answered once its effect is durable.
    void arrived(const ClientArrived& arrived);

    /// Returns true if any request is waiting to be put in a bid.
    [[nodiscard]] bool has_work() const { return queue_.has_work() || poll_needs_round(); }
    /// Returns true if this node has a bid in a round that is still open.
    [[nodiscard]] bool has_bid() const { return queue_.has_bid() || proof_ == Proof::empty_bid; }

    /// Builds a bid from queued frames, up to `bid_bytes` (the first frame may exceed this). If the frames do not all
    /// fit, the space is divided equally among the senders.
    /// @return nullopt if there is no work or nothing fits, in which case the node votes without bidding.
    [[nodiscard]] std::optional<Bid> make_bid(const BidSpace& space);

    /// Copies as many queued pushes as fit into a wake message, without dequeuing them.
    void add_copies(Wake& wake) const;

    /// Called after the round with this node's bid has been closed and applied. If `disk_full` is set, nothing was
    /// written.
    void bid_round_closed(bool disk_full);
    /// Evaluates the requests that wait for a poll, after bid_round_closed(). Polling a remote ledger adds a log
    /// entry, which makes the holder's next append fail. We therefore wait for a round that contains our bid instead.
    /// Once we have applied that round, the tables are recent enough for every request that arrived before the bid.
    /// If the node has nothing else to submit, it submits an empty bid for this purpose.
    void judge_by_round(bool was_decided);
    /// Abandons the current bid when the epoch ends. We find out whether the bid was written when we next read the
    /// ledger.
    void epoch_left() {
        queue_.give_up_bid();
        polls_.forget_round();
        proof_ = Proof::none;
    }
    /// Called once all rounds from earlier epochs have been applied. Dequeues the requests that were written, and
    /// leaves the rest for the next bid.
    void bid_again();

    /// Applies the next decided round to the session table, and schedules acks for its messages.
    /// @param result  modified in place: the sequence ranges for this node's clients are moved into their acks, since
    /// no other node needs them
    void apply_round(RoundResult& result);
    /// Like apply_round(), but applies a checkpoint. Used when the journal no longer contains the missing rounds.
    void apply_snapshot(const Snapshot& snapshot);
    /// Sends the replies that are now due. Call this after `context.durable` advances.
    void durable_raised();

    /// Returns true if this node should poll the segment for its last decided and durable rounds. We poll before
    /// answering a hello or a repeated idempotency key (see Polls), and if acks are waiting for an overdue
    /// DurableNotice.
    [[nodiscard]] bool wants_segment_state() const;
    /// Marks the start of a ledger poll. Requests that arrive later must wait for the next poll.
    void segment_state_asked();
    /// Evaluates the requests that arrived before the poll, provided that the tables have caught up with `decided`.
    /// @param decided  the last decided round, or nullopt if the ledger has moved on to another segment
    void segment_state_read(std::optional<Round> decided);
    /// Evaluates waiting requests if the tables were behind at the last poll and have since caught up.
    void judge_if_caught_up();
    /// Returns true if replies have waited a full token timeout without any round becoming durable. The writer may have
    /// frozen before syncing, in which case any member may sync on its behalf.
    [[nodiscard]] bool wants_sync() const { return answers_.stalled_for(context_.config.timing.token_timeout); }
    /// Returns true if replies have waited for `durable_recheck` without any round becoming durable.
    [[nodiscard]] bool misses_sync() const { return answers_.stalled_for(context_.config.timing.durable_recheck); }
    /// Returns true if replies have waited much longer than even a slow sync takes, so the node is effectively
    /// unavailable.
    [[nodiscard]] bool without_sync() const { return answers_.stalled_for(context_.config.timing.ledger_timeout); }

    /// Rejects all queued requests, and all new ones until accept_all(). Used when the node has no ring or is shutting
    /// down.
    void refuse_all(RejectCode code, std::string why);
    /// Rejects new requests, but keeps those already queued.
    void refuse_new(RejectCode code, std::string why) { refusal_ = Refusal{code, std::move(why)}; }
    void accept_all() { refusal_.reset(); }
    [[nodiscard]] bool refusing() const { return refusal_.has_value(); }
    [[nodiscard]] std::optional<RejectCode> refusing_with() const {
        return refusal_ ? std::optional{refusal_->code} : std::nullopt;
    }

    /// Returns true if no requests or replies are pending.
    [[nodiscard]] bool idle() const { return queue_.empty() && !any_client_waits(); }
    [[nodiscard]] std::size_t pending_messages() const { return queue_.messages(); }
    [[nodiscard]] std::size_t pending_bytes() const { return queue_.bytes(); }
    [[nodiscard]] std::size_t known() const { return known_.size(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const {
        return context_.config.polls_disturb_writer() ? std::nullopt : answers_.recheck_at();
    }

    void check_invariants() const;
    [[nodiscard]] std::vector<Connection> unanswered_texts() const { return keyed_.unanswered_texts(); }
    [[nodiscard]] bool refuses_keys() const { return keyed_.refuses_keys(); }

private:
    /// How this node will confirm that its tables are up to date with a remote ledger. Only one check runs at a time.
    enum class Proof {
        none,
        bid,        ///< wait for the round that contains this node's bid
        empty_bid,  ///< like `bid`, but the bid was submitted only for this check
        poll,       ///< poll the ledger instead, because the round was not decided, for example for lack of space
    };
    [[nodiscard]] bool may_begin_proof() const {
        return context_.config.polls_disturb_writer() && proof_ == Proof::none;
    }
    [[nodiscard]] bool any_awaits_poll() const { return hellos_.any_waits() || keyed_.any_awaits_poll(); }
    [[nodiscard]] bool poll_needs_round() const { return may_begin_proof() && any_awaits_poll(); }
    void handle_text(const ClientArrived& arrived);
    void handle_request(const ClientArrived& arrived);
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    [[nodiscard]] bool any_client_waits() const {
        return any_awaits_poll() || answers_.owes_any() || keyed_.owes_any();
    }

    Context& context_;
    Rates rates_;
    KnownClients known_{context_.config.clients};
    RequestQueue queue_{context_.config};
    Answers answers_{context_};
    Polls polls_{context_};
    Hellos hellos_{context_, known_, queue_, answers_, polls_};
    Pushes pushes_{context_, known_, queue_, answers_, rates_};
    KeyedRequests keyed_{context_, known_, queue_, answers_, polls_, rates_};
    Proof proof_ = Proof::none;
    std::optional<Refusal> refusal_;   ///< set while this node rejects all new requests
    std::vector<Pending> closed_bid_;  ///< scratch space for bid_round_closed(), reused to avoid allocations
};

}  // namespace anel
