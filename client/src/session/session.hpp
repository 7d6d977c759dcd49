// The client's protocol logic: batching, flow control, retries and failover. It is a pure state machine without I/O,
// clocks, threads or randomness. The shell (shell.cpp) or a simulator performs its actions.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "anel/error.hpp"
#include "anel/options.hpp"
#include "client/src/session/adaptive_timeout.hpp"
#include "client/src/session/batch.hpp"
#include "client/src/session/dialer.hpp"
#include "client/src/session/holder_redirect.hpp"
#include "client/src/session/slow_start.hpp"
#include "common/base/instant.hpp"
#include "common/protocol/client_protocol.hpp"
#include "common/reading/cursor.hpp"

namespace anel::client {

// Keeps the threads that share a client in one batch.
//
// Without it, they split into two groups: one sends while the other's batch is in flight, so every message waits for
// two round trips. After an ack, the session therefore holds its next batch until the acked callers have sent again. It
// only waits for *prompt* callers, who last sent immediately after their previous ack, and backs off if they stay away.

class Regrouping {
public:
    /// A caller is prompt if it sends within this time after its previous send() has returned.
    static constexpr std::chrono::microseconds prompt_within{200};

    void added(bool is_prompt) {
        ++added_;
        if (is_prompt) prompt_.push_back(added_);
        if (awaited_ == 0) return;
        has_moved_ = true;
        if (--awaited_ == 0 && backoff_ > 0) --backoff_;
    }

    /// @param unsettled  the number of messages that remain after this ack
    void acked(std::size_t unsettled, Instant now) {
        for (awaited_ = 0; !prompt_.empty() && prompt_.front() + unsettled <= added_; prompt_.pop_front()) ++awaited_;
        if (awaited_ + unsettled == 1 || skips_ > 0) awaited_ = 0;  // a lone caller has nobody to wait for
        if (skips_ > 0) --skips_;
        until_ = now + timeout;
        has_moved_ = false;
    }

    /// Returns true if the next batch should wait. Gives up once a whole timeout has passed without a new message.
    [[nodiscard]] bool holds(Instant now) {
        if (awaited_ == 0 || now < until_) return awaited_ > 0;
        until_ = now + timeout;
        if (std::exchange(has_moved_, false)) return true;
        awaited_ = 0;
        skips_ = backoff_ = std::min(2 * backoff_ + 1, skips_max);
        return false;
    }

    /// Returns when to call holds() again, or nullopt if no caller is awaited.
    [[nodiscard]] std::optional<Instant> due() const { return awaited_ > 0 ? std::optional{until_} : std::nullopt; }

private:
    static constexpr std::chrono::milliseconds timeout{2};
    static constexpr unsigned skips_max = 255;

    std::uint64_t added_ = 0;
    std::deque<std::uint64_t> prompt_;  ///< the ordinals of the unacked messages of prompt callers
    std::size_t awaited_ = 0;
    Instant until_{};
    bool has_moved_ = false;  ///< a message has arrived since `until_` was set
    unsigned skips_ = 0;      ///< how many more acks to let pass without waiting
    unsigned backoff_ = 0;
};

// The interface between a Producer and its session (docs/internals/decisions/0051).

/// A Claim restricts a Session to a single instance and session epoch, so that a Producer can count its messages
/// exactly. The Nth message gets client sequence `last` + N, where `last` is the last written sequence reported in the
/// first welcome. The session fails rather than skip a message or switch to a new instance.
struct Claim {
    enum class Purpose {
        probe,      ///< check whether this instance still owns the session, without changing the ledger
        take_over,  ///< create or take over the session in order to push; requires an unused instance
    };
    Purpose purpose = Purpose::probe;
    Instance instance{};
    Round session_epoch{};  ///< the session to probe, or 0 for any
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
    /// A `compare` request, which a probe sends instead of its hello. The reply ends the session.
    std::optional<Blob> comparison{};
};

struct SessionState {
    bool welcomed = false;  ///< a node has accepted the session; until then, the next three fields are unconfirmed
    Round session_epoch{};
    ClientSequence durable{};       ///< the last client sequence that the ring has confirmed as stored
    std::size_t message_bytes = 0;  ///< the maximum message size that both the client and its node allow
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
    std::optional<ClientError> ended{};          ///< why the session has ended
    LedgerId ledger{};                           ///< that of the last node, which may have replaced the cursor's
    std::optional<Sequence> welcome_sequence{};  ///< Welcome::sequence of the first welcome
    std::optional<Compared> compared{};
};

/// The state of the link to the current node.
enum class LinkState {
    connecting,  ///< waiting for a node to answer the initial `nodes` request
    greeting,    ///< sent `hello`, and waiting for `welcome`
    pushing,     ///< sending batches, or waiting for a message
    paused,      ///< waiting for the retry delay in a `busy` reply
    leaving,     ///< `bye` was sent
    ended,       ///< permanently stopped
};

/// Manages one client's pending messages and its connection. Invariants:
/// 1. The batches in `backlog_` are in push order. A batch is assigned client sequences ("numbered") when it is first
///    sent. Numbered batches come first, and their sequences have no gaps.
/// 2. A client sequence is never reused for another message, unless the original was sent to just one node and that
///    node rejected it permanently.
/// 3. The outcome of each message is reported exactly once.
/// 4. Nothing is pushed to a ledger that does not contain `cursor_`, unless the loss has been reported to the user.
///
/// The Python library follows the same rules, and both are tested with the traces in tests/traces/sessions.
class Session {
public:
    /// @param options  must include a client id
    /// @param fresh_instance  returns a new, random, nonzero instance
    Session(Options options, std::function<Instance()> fresh_instance, const std::optional<Claim>& claim = {});

    /// Returns nullopt if the message can be accepted now. Otherwise, returns `too_large`, `would_block`, or the error
    /// that ended the session.
    [[nodiscard]] std::optional<Refused> refusal(std::string_view payload) const;
    /// Checks only the message size. When several messages are posted together, only the first goes through refusal(),
    /// so the rest may exceed the window.
    [[nodiscard]] bool fits(std::string_view payload) const { return payload.size() <= message_bytes(); }
    /// Adds a message to the backlog and returns its ordinal. If wants_step() is true afterwards, call step() with
    /// Ticked.
    /// @param is_prompt  see Regrouping
    Ordinal add(Timestamp timestamp, std::string_view payload, bool is_prompt = false);
    /// Adds a keyed push, which takes one ordinal and counts as one message. It is not ordered with other pushes. If it
    /// becomes durable, its Settled lists the sequences of all messages that are stored under its key.
    /// @param messages  1 to 65,535
    Ordinal add_keyed(const IdempotencyKey& key, const std::vector<Message>& messages, bool is_prompt = false);

    /// Processes one input, and appends the actions that the shell must perform in order.
    /// @param link  the input's source; ignored for Ticked and LeaveRequested
    void step(const Input& input, LinkNumber link, Instant now, Actions& actions);

    /// Returns true if step() has something to send now.
    [[nodiscard]] bool wants_step() const;
    /// Returns true if the next step would only send the open batch or one keyed push, with nothing else in flight or due.
    [[nodiscard]] bool sends_alone() const;
    /// Returns when the next Ticked input is due, or nullopt if no timer is running.
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

    /// Ends the session. Remaining messages are reported as Unknown if they were sent, and as Refused otherwise, with
    /// the most recent error as the reason.
    void give_up(Actions& actions);

    [[nodiscard]] LinkState state() const { return state_; }
    [[nodiscard]] Instance instance() const { return instance_; }
    [[nodiscard]] LedgerId ledger() const { return ledger_; }
    /// Returns the address of the node that the session is using or trying to reach.
    [[nodiscard]] const std::string& node() const { return dialer_.node(); }
    /// Returns the active link, or 0 while connecting.
    [[nodiscard]] LinkNumber link() const { return dialer_.link(); }
    [[nodiscard]] std::size_t unsettled_messages() const { return unsettled_messages_; }
    [[nodiscard]] bool has_capacity() const;
    /// Returns the ordinal of the most recently added message.
    [[nodiscard]] Ordinal last_ordinal() const { return last_ordinal_; }
    /// Returns the error that is blocking progress or that ended the session, if any.
    [[nodiscard]] const std::optional<ClientError>& last_error() const { return last_error_; }
    /// The next two accessors provide the state that a Producer needs (see claim.hpp).
    [[nodiscard]] bool was_welcomed() const { return was_welcomed_; }
    [[nodiscard]] SessionState snapshot() const;

private:
    struct Entry {
        Ordinal ordinal;       ///< the ordinal of the batch's first message
        ClientSequence first;  ///< 0 if the batch was never sent
        Batch batch;
        bool sent_before = false;  ///< it was sent over an earlier link, so another node may have it
        [[nodiscard]] bool numbered() const { return first.value != 0; }
        [[nodiscard]] ClientSequence last() const { return {first.value + batch.count() - 1}; }
    };

    struct Keyed {
        Blob frame;
        std::size_t largest_payload = 0;
        bool was_sent = false;  ///< on any link, so it may be stored
    };

    /// Tracks one node's report that acked messages are missing, while we check whether the other nodes have them.
    struct SuspectedLoss {
        Instant since;
        std::size_t at;  ///< the value of Dialer::failed_turns() at `since`
    };

    // session.cpp: the backlog
    [[nodiscard]] std::size_t message_bytes() const {
        return std::min(options_.message_bytes, node_limits_.message_bytes);
    }
    void seal_open();
    [[nodiscard]] bool has_numbered() const { return !backlog_.empty() && backlog_.front().numbered(); }
    void count_as_settled(const Entry& entry);
    void settle(const Entry& entry, Outcome outcome, Actions& actions);
    void settle_durable(const Entry& entry, RunReader& sequences, Round round, Actions& actions);
    void settle_acked(const Ack& ack, Actions& actions);
    void advance_cursor(Sequence sequence, std::uint64_t hash);
    void settle_unknown(const ClientError& error, Actions& actions);
    void split(std::size_t index, std::uint32_t count);
    void cut_before(ClientSequence sequence);
    [[nodiscard]] std::optional<std::size_t> find(ClientSequence sequence) const;
    void resend_from(ClientSequence sequence);
    void take_numbers_back(std::size_t index);
    void refuse_entry(std::size_t index, const ClientError& error, Actions& actions);
    void end(const ClientError& error, Actions& actions);
    void send_next_from(std::size_t index);

    // session.cpp: keyed pushes
    /// Returns how many keyed pushes may be sent now.
    [[nodiscard]] std::size_t keyed_to_send() const;
    [[nodiscard]] std::optional<ClientError> why_keyed_too_large(const Keyed& keyed) const;
    [[nodiscard]] bool has_sent_keyed() const { return !keyed_.empty() && keyed_.begin()->second.was_sent; }
    void send_keyed(Actions& actions);
    void settle_keyed(Settled settled, Actions& actions);
    void abandon_keyed(Ordinal ordinal, const ClientError& error, Actions& actions);

    // session_link.cpp: connecting, sending and timeouts
    void tick(Instant now, Actions& actions);
    [[nodiscard]] bool is_dialing() const { return state_ == LinkState::connecting || is_silent_; }
    void dial(Instant now, Actions& actions);
    void take_reply(LinkNumber link, const ClientReply& reply, Instant now, Actions& actions);
    void heard_from_node(Instant now, Actions& actions);
    void leave_link();
    void reconnect(const std::string& address, Instant now, Actions& actions);
    void record_error(const ClientError& error, const std::string& address);
    void record_failure(const Dialer::Attempt& attempt, const ClientError& error);
    void link_failed(LinkNumber link, const ClientError& error, Instant now, Actions& actions);
    void fail_over(const ClientError& error, Instant now, Actions& actions) {
        link_failed(link(), error, now, actions);
    }
    [[nodiscard]] bool redirect_to_holder(Instant now, Actions& actions);
    [[nodiscard]] bool awaits_answer() const;
    [[nodiscard]] Duration probe_interval(Instant now) const;
    void probe(Instant now, Actions& actions);
    void stand_by(Actions& actions);
    void greet(Instant now, Actions& actions);
    /// Returns the session epoch to send in a hello, or 0 if nothing has been pushed yet.
    [[nodiscard]] Round session_epoch_to_name() const { return sent_.value == 0 ? Round{} : session_epoch_; }
    [[nodiscard]] bool may_send(const Entry& entry) const;
    void send_pending(Instant now, Actions& actions);
    void send_next(Actions& actions);
    void leave_if_asked(Instant now, Actions& actions);
    void expect_answer(Instant now);
    void expect_progress(Instant now) { progress_deadline_ = now + progress_timeout_.get(); }

    // session_replies.cpp: handling replies
    void dispatch(const ClientReply& reply, Instant now, Actions& actions);
    void on_reply(const NodesReply& ring, Instant now, Actions& actions);
    void on_reply(const Welcome& welcome, Instant now, Actions& actions);
    void on_reply(const Ack& ack, Instant now, Actions& actions);
    void on_reply(const Busy& busy, Instant now, Actions& actions);
    void on_reply(const Reject& reject, Instant now, Actions& actions);
    void on_reply(const Compared& compared, Instant now, Actions& actions);
    void on_reply(const ByeReply&, Instant now, Actions& actions);
    void on_reply(const KeyedAck& ack, Instant now, Actions& actions);
    void on_reply(const KeyedReject& reject, Instant now, Actions& actions);
    template <class Other>
    void on_reply(const Other&, Instant, Actions&) {}  // ignore unsolicited replies, such as a status
    /// @param pushes  how many have been answered
    void made_progress(Instant now, Actions& actions, std::size_t pushes = 1);
    void pause_for(Duration time, Instant now);
    void learn_nodes(const std::vector<std::string>& living);
    void switch_ledger();
    void finish_leaving(Actions& actions);
    void pass_over(const ClientError& error, Instant now, Actions& actions);
    void lack_key(const ClientError& error, Instant now, Actions& actions);
    void forget_suspected_loss();
    void lose_session(const Reject& reject, Instant now, Actions& actions);
    void leave_session(const ClientError& error, Instant now, Actions& actions);
    void lose_history(const Lost& lost, Instant now, Actions& actions);
    void renew_instance(Instant now, Actions& actions);
    void on_refused_batch(const Reject& reject, Instant now, Actions& actions);
    void retry_elsewhere(const ClientError& error, Instant now, Actions& actions);

    Options options_;
    std::function<Instance()> fresh_instance_;
    Instance instance_;
    LinkState state_ = LinkState::connecting;
    Dialer dialer_;
    LedgerId ledger_{};                  ///< the ledger id last reported by a node of our ring, or 0
    Cursor cursor_;                      ///< the position after the last acked message; sent in every hello
    std::vector<std::string> living_;    ///< the live nodes last reported by a node of our ring
    std::set<LedgerId> former_ledgers_;  ///< superseded ledgers, which the client must never use again
    HolderRedirect redirect_{options_.nodes};
    std::optional<SuspectedLoss> suspected_loss_;
    std::set<std::string> lacking_;       ///< nodes that are missing our acked messages or belong to another ring
    std::set<std::string> closed_to_us_;  ///< nodes that have answered with `needs_key`
    bool was_served_ = false;
    std::size_t hellos_in_row_ = 0;   ///< hellos on this link since the last ack
    std::size_t final_refusals_ = 0;  ///< permanent rejections of resent messages since the last ack
    AdaptiveTimeout probe_timeout_{options_.timing.probe_timeout(), 256 * options_.timing.probe_timeout()};
    AdaptiveTimeout progress_timeout_{options_.timing.progress_timeout(), 32 * options_.timing.progress_timeout()};
    AdaptiveTimeout keyed_pause_{options_.timing.retry_pause(), options_.timing.answer_timeout};  ///< after `busy`
    Instant waiting_since_{};                ///< when we started waiting for the next welcome, ack or bye
    Instant probe_deadline_{};               ///< when to send a probe, or when the outstanding probe times out
    std::optional<Instant> probed_at_;       ///< when the outstanding probe was sent, if there is one
    std::optional<Duration> slowest_probe_;  ///< the longest probe round trip since the last ack
    std::array<Duration, 2> ack_times_{};    ///< how long the last two acks took
    bool is_silent_ = false;  ///< a probe timed out, so we are trying other nodes while this link stays open
    bool defers_hello_ = !options_.claim_at_start;  ///< the first hello is waiting for the first message
    bool leave_requested_ = false;
    std::optional<Claim::Purpose> claim_;
    bool was_welcomed_ = false;
    std::optional<Sequence> welcome_sequence_;
    std::optional<Blob> comparison_;
    std::optional<Compared> compared_;
    limits::ClientLimits node_limits_;
    Instant confirmed_at_{};  ///< when the last welcome or ack arrived
    Instant pause_until_{};
    Instant progress_deadline_{};
    std::optional<ClientError> last_error_;
    std::size_t last_error_at_ = 0;  ///< the value of Dialer::failed_turns() when `last_error_` was set

    std::deque<Entry> backlog_;
    std::size_t next_ = 0;     ///< index of the next batch to send over this link
    std::size_t skipped_ = 0;  ///< batches before this index are already written, but not yet acked
    Batch open_;               ///< the batch that is being filled, which follows everything in `backlog_`
    std::map<Ordinal, Keyed> keyed_;
    std::set<Ordinal> keyed_in_flight_;  ///< those that were sent over this link
    Regrouping regrouping_;
    SlowStart slow_start_;
    Ordinal last_ordinal_{0};
    ClientSequence sent_{0};  ///< the highest client sequence that may have been pushed
    Round session_epoch_{0};  ///< identifies the current session; 0 until the first welcome
    ClientSequence acked_{0};
    ClientSequence assigned_{0};       ///< the last client sequence assigned to a message
    std::size_t in_flight_bytes_ = 0;  ///< total size of the batches from `skipped_` up to `next_`
    std::size_t unsettled_messages_ = 0;
    std::size_t unsettled_bytes_ = 0;
};

}  // namespace anel::client
