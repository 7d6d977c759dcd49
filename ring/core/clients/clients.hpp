// The clients of this node: which requests were accepted, which of those are in the open round, and which answers they
// are owed.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/core/clients/hellos.hpp"
#include "ring/core/clients/own_client.hpp"
#include "ring/core/clients/pushes.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Takes the requests of clients, makes bids of them, and answers when their round is durable.
///
/// How a push becomes an ack. Client "tea" pushes its messages 4 and 5 at node 1:
/// 1. arrived() checks the batch and puts it into the queue. (Daemon::take_clients() has read it from the socket.)
/// 2. make_bid() puts it into the open round when the token comes (token_handler.hpp). It stays in the queue, too.
/// 3. The holder decides round 9 with both messages. Its result comes to node 1 with the token, and apply_round()
///    changes the session table: "tea" has written up to 5 now. So node 1 owes "tea" an ack for 5, which covers
///    all before it. The result also says which ledger sequences 4 and 5 got, and the ack passes that on.
/// 4. bid_round_closed() takes the batch out of the queue, because the table covers it.
/// 5. The holder's sync returns, it sends node 1 a DurableNotice for round 9, and durable_raised() sends the ack.
///
/// If the token rests when the push comes, steps 2 to 4 are different: add_copies() sends a copy with the wake, the
/// holder puts the copy into its round and sends the result with the DurableNotice, and apply_round() takes the batch
/// out of the queue. If "tea" sends 4 and 5 again later, they are covered by the table, and arrived() acks them once
/// more. The table has the ledger sequence of 5 only, so that ack has no runs.
///
/// This class only connects its parts. Each of them uses only parts that are above it here:
///
///     KnownClients   the clients that have said hello here
///     RequestQueue   what they sent and no round has decided; makes the bids
///     Answers        what they are told, at once or when a round is durable
///     Hellos         welcomes or refuses a hello
///     Pushes         takes, acks or refuses a push or a bye
///     OwnClient      pushes plain text, as a client inside the node
class Clients {
public:
    explicit Clients(Context& context) : context_{context} {}
    Clients(const Clients&) = delete;  // its parts refer to each other
    Clients& operator=(const Clients&) = delete;
    ~Clients() = default;

    /// One frame of a client. It is refused at once, or answered when what the answer says is durable.
    void arrived(const ClientArrived& arrived);

    /// Something waits that is in no bid.
    [[nodiscard]] bool has_work() const { return queue_.has_work() || hellos_need_round(); }
    /// Something is in a bid whose round is not closed.
    [[nodiscard]] bool has_bid() const { return queue_.has_bid() || proof_ == Proof::empty_bid; }

    /// Makes a bid of waiting frames: at least one, and more up to `bid_bytes`. If not all fit, senders take turns.
    /// @param capacity  bytes that are left on the token. An empty token takes a first frame of any size.
    /// @param is_opener  the limit is opener_bid_bytes() instead
    /// @return none if there is no work or nothing fits: the vote is "none".
    [[nodiscard]] std::optional<Bid> make_bid(std::size_t capacity, bool token_is_empty, bool is_opener = false);

    /// Copies the first pushes that wait into a wake, as many as fit. They stay in the queue.
    void add_copies(Wake& wake) const;

    /// The round that has this node's bid is closed and applied. @param disk_full  nothing of it was written.
    void bid_round_closed(bool disk_full);
    /// Follows bid_round_closed(). With a remote ledger, a round replaces the poll, whose barrier would make the servers
    /// refuse the holder's append. The round was appended after the bid was made, so the session table is now up to date
    /// for the hellos that came before. A node that has only hellos makes an empty bid.
    void judge_by_round(bool was_decided);
    /// The epoch is over, so its bids are void. The ledger will show whether the last one was decided.
    void epoch_left() {
        queue_.give_up_bid();
        hellos_.forget_poll();
        proof_ = Proof::none;
    }
    /// All that was decided before the new epoch is applied. What is written leaves the queue, the rest is bid again.
    void bid_again();

    /// Applies the next decided round to the session table, and owes acks to the clients whose messages it wrote.
    /// @param result  the runs of clients that pushed here move from it into their acks. No other node needs them
    void apply_round(RoundResult& result);
    /// Does the same where the journal does not reach back that far, and a checkpoint replaces many rounds.
    void apply_snapshot(const Snapshot& snapshot);
    /// `context.durable` was raised: sends the answers that waited for it.
    void durable_raised();

    /// Whether this node should read from the segment how many rounds are decided and durable (a "poll"). A hello needs
    /// that to know that the session table is up to date. An ack needs it if no DurableNotice has come in time.
    [[nodiscard]] bool wants_segment_state() const;
    /// Schedules a poll even if no client waits for one. It never delays a poll that a client does wait for.
    void poll_soon() {
        if (any_client_waits() && answers_.recheck_at()) return;
        answers_.recheck_after(context_.config.timing.durable_recheck);
    }
    /// A poll begins. A hello that comes later has to wait for the next one.
    void segment_state_asked();
    /// Judges the hellos that came before the poll, if the session table has every round that was decided by then.
    /// @param decided  the last such round; none: unknown, because the ledger continues in another segment
    void segment_state_read(std::optional<Round> decided);
    /// Judges those hellos now, if the session table was behind at the poll and has caught up since.
    void judge_if_caught_up();
    /// Answers have waited for a whole token timeout, and nothing became durable. The writer may have been frozen
    /// before its sync. Then any member may sync instead (docs/decisions/0010).
    [[nodiscard]] bool wants_sync() const { return answers_.stalled_for(context_.config.timing.token_timeout); }
    /// Answers have waited long enough that this node reads the segment's state itself, and nothing became durable.
    [[nodiscard]] bool misses_sync() const { return answers_.stalled_for(context_.config.timing.durable_recheck); }
    /// Answers have waited for far longer than a slow disk takes. This node serves nobody.
    [[nodiscard]] bool without_sync() const { return answers_.stalled_for(context_.config.timing.ledger_timeout); }

    /// This node is in no ring, or it leaves: refuses what waits and what comes, until accept_all().
    void refuse_all(RejectCode code, std::string why);
    /// Refuses only what comes from now on.
    void refuse_new(RejectCode code, std::string why) { refusal_ = NodeRefusal{code, std::move(why)}; }
    void accept_all() { refusal_.reset(); }
    [[nodiscard]] bool refusing() const { return refusal_.has_value(); }
    [[nodiscard]] std::optional<RejectCode> refusing_with() const {
        return refusal_ ? std::optional{refusal_->code} : std::nullopt;
    }

    /// Nothing waits, and no answer is owed.
    [[nodiscard]] bool idle() const { return queue_.empty() && !any_client_waits(); }
    [[nodiscard]] std::size_t pending_messages() const { return queue_.messages(); }
    [[nodiscard]] std::size_t pending_bytes() const { return queue_.bytes(); }
    [[nodiscard]] std::size_t known() const { return known_.size(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const {
        return context_.config.remote_ledger ? std::nullopt : answers_.recheck_at();
    }

    void check_invariants() const;

private:
    /// What is going to show that the session table is up to date, with a remote ledger. There is one proof at a time.
    enum class Proof {
        none,
        bid,        ///< the round that has this node's bid
        empty_bid,  ///< the same, and the bid has no other purpose
        poll,       ///< a holder of release 1.1 has ignored the empty bid
    };
    [[nodiscard]] bool may_begin_proof() const { return context_.config.remote_ledger && proof_ == Proof::none; }
    [[nodiscard]] bool hellos_need_round() const { return may_begin_proof() && hellos_.any_waits(); }
    void handle_request(const ClientArrived& arrived);
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    [[nodiscard]] bool any_client_waits() const { return hellos_.any_waits() || answers_.owes_any(); }
    void serve_own_client();

    Context& context_;
    Rates rates_;
    KnownClients known_{context_.config.clients};
    RequestQueue queue_{context_.config};
    Answers answers_{context_};
    Hellos hellos_{context_, known_, queue_, answers_};
    Pushes pushes_{context_, known_, queue_, answers_, rates_};
    OwnClient own_client_{context_, rates_};
    Proof proof_ = Proof::none;
    std::optional<NodeRefusal> refusal_;  ///< why this node takes nothing at all now
    std::vector<Pending> closed_bid_;     ///< used by bid_round_closed() alone; keeps its capacity
};

}  // namespace anel
