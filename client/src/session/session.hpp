// What a client says to nodes, and when: batches, window, resending and fail-over. Pure: no socket, file, clock, thread
// or randomness. A shell (shell.cpp, or a simulator) does what the actions say.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "anel/options.hpp"
#include "client/src/session/adaptive_timeout.hpp"
#include "client/src/session/batch.hpp"
#include "client/src/session/claim.hpp"
#include "client/src/session/dialer.hpp"
#include "client/src/session/holder_redirect.hpp"
#include "common/client_protocol.hpp"
#include "common/instant.hpp"

namespace anel::client {

/// The state of the link to the current node.
enum class LinkState {
    connecting,  ///< no link has answered `nodes` yet
    greeting,    ///< `hello` was sent, and `welcome` has not come
    pushing,     ///< sends batches
    paused,      ///< the node said `busy`: sends nothing for the time that the node named
    leaving,     ///< `bye` was sent
    ended,       ///< sends nothing any more
};

/// The messages of one client id that have no outcome yet, and the link that carries them. Its invariants:
/// 1. The batches in `backlog_` are in the order of their pushes. Those with client sequences come first, and their
///    sequences have no gaps.
/// 2. Once a client sequence was sent, it names the same message for ever, unless the only node that saw it refused it
///    for good.
/// 3. The outcome of each message is reported exactly once.
/// 4. Nothing is pushed to a ledger that does not contain `cursor_`, unless the user was told what is lost.
///
/// The Python library has the same rules, and both run the traces in tests/traces/sessions.
class Session {
public:
    /// @param options  must have a client id
    /// @param fresh_instance  returns a random instance that was never used; not 0
    Session(Options options, std::function<Instance()> fresh_instance, const std::optional<Claim>& claim = {});

    /// Why this message cannot be accepted now: `too_large`, `would_block` (the window is full), or why the session
    /// ended. None if it can be accepted.
    [[nodiscard]] std::optional<Refused> refusal(std::string_view payload) const;
    /// Whether the message is small enough. When refusal() accepted the first message of a run, the others get only
    /// this check, so a run may exceed the window.
    [[nodiscard]] bool fits(std::string_view payload) const { return payload.size() <= message_bytes(); }
    /// Adds a message to the backlog. If wants_step() is true after it, step with Ticked.
    /// @return its ordinal
    Ordinal add(Timestamp timestamp, std::string_view payload);

    /// Takes one input at the time `now`. Appends what the shell must do, in this order.
    /// @param link  where the input came from; ignored for Ticked and LeaveRequested
    void step(const Input& input, LinkNumber link, Instant now, Actions& actions);

    /// Whether something can be sent now, so that a step is due.
    [[nodiscard]] bool wants_step() const;
    /// Whether the next step only sends the batch that was just filled, with nothing else in flight or due.
    [[nodiscard]] bool sends_alone() const;
    /// When a Ticked is due at the latest; none if only another input can change anything.
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

    /// Ends the session and reports the outcome of all messages that are left. Those that were sent are unknown, the
    /// others are refused. The reason is what a node said last, or why there was no progress.
    void give_up(Actions& actions);

    [[nodiscard]] LinkState state() const { return state_; }
    [[nodiscard]] Instance instance() const { return instance_; }
    /// The address of the node that it is connected to, or is trying to reach.
    [[nodiscard]] const std::string& node() const { return dialer_.node(); }
    /// The link that carries its requests; 0 while it is connecting.
    [[nodiscard]] LinkNumber link() const { return dialer_.link(); }
    [[nodiscard]] std::size_t unsettled_messages() const { return unsettled_messages_; }
    [[nodiscard]] std::size_t unsettled_bytes() const { return unsettled_bytes_; }
    [[nodiscard]] bool has_capacity() const;
    /// The last ordinal that was given to a message.
    [[nodiscard]] Ordinal last_ordinal() const { return last_ordinal_; }
    /// Why there is no progress, or why the session has ended; none if all is well.
    [[nodiscard]] const std::optional<ClientError>& last_error() const { return last_error_; }
    /// These two are for a session with a claim.
    [[nodiscard]] bool was_welcomed() const { return was_welcomed_; }
    [[nodiscard]] SessionState snapshot() const;

private:
    struct Entry {
        Ordinal ordinal;       ///< of the first message
        ClientSequence first;  ///< 0 if the batch was never sent
        Batch batch;
        bool sent_before = false;  ///< it was sent over an earlier link, so another node may have it
        [[nodiscard]] bool numbered() const { return first.value != 0; }
        [[nodiscard]] ClientSequence last() const { return {first.value + batch.count() - 1}; }
    };

    /// A node has said that it lacks `cursor_`, and the others are being asked.
    struct SuspectedLoss {
        Instant since;
        std::size_t at;  ///< what Dialer::failed_turns() was then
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
    void settle_unknown(const ClientError& error, Actions& actions);
    void split(std::size_t index, std::uint32_t count);
    void cut_before(ClientSequence sequence);
    [[nodiscard]] std::optional<std::size_t> find(ClientSequence sequence) const;
    void resend_from(ClientSequence sequence);
    void take_numbers_back(std::size_t index);
    void refuse_entry(std::size_t index, const ClientError& error, Actions& actions);
    void end(const ClientError& error, Actions& actions);
    void send_next_from(std::size_t index);

    // session_link.cpp: the link, what goes out over it, and timeouts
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
    void probe(Instant now, Actions& actions);
    void greet(Instant now, Actions& actions);
    /// The session epoch that a hello has to name, because something was pushed in that session; otherwise 0.
    [[nodiscard]] Round session_epoch_to_name() const { return sent_.value == 0 ? Round{} : session_epoch_; }
    [[nodiscard]] bool may_send(const Entry& entry) const;
    void send_pending(Instant now, Actions& actions);
    void send_next(Actions& actions);
    void leave_if_asked(Instant now, Actions& actions);
    void expect_answer(Instant now);
    void expect_progress(Instant now) { progress_deadline_ = now + progress_timeout_.get(); }

    // session_replies.cpp: the answers of a node
    void dispatch(const ClientReply& reply, Instant now, Actions& actions);
    void on_reply(const NodesReply& ring, Instant now, Actions& actions);
    void on_reply(const Welcome& welcome, Instant now, Actions& actions);
    void on_reply(const Ack& ack, Instant now, Actions& actions);
    void on_reply(const Busy& busy, Instant now, Actions& actions);
    void on_reply(const Reject& reject, Instant now, Actions& actions);
    void on_reply(const Byed&, Instant now, Actions& actions);
    template <class Other>
    void on_reply(const Other&, Instant, Actions&) {}  // a status, for example, which nobody asked for here
    void learn_nodes(const std::vector<std::string>& living);
    void switch_ledger();
    void finish_leaving(Actions& actions);
    void pass_over(const ClientError& error, Instant now, Actions& actions);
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
    LedgerId ledger_{};                  ///< the ledger of the last node of this ring; 0 until one is known
    Cursor cursor_;                      ///< after the last message that was acked; each hello carries it
    std::vector<std::string> living_;    ///< the nodes that the last node of this ring has reported
    std::set<LedgerId> former_ledgers_;  ///< it never goes back to these
    HolderRedirect redirect_{options_.nodes};
    std::optional<SuspectedLoss> suspected_loss_;
    std::set<std::string> lacking_;   ///< the nodes that have said that they lack `cursor_`, or are of another ring
    std::size_t hellos_in_row_ = 0;   ///< hellos on this link since the last ack
    std::size_t final_refusals_ = 0;  ///< of messages that another node may have, since the last ack
    AdaptiveTimeout probe_timeout_{options_.timing.probe_timeout(), 256 * options_.timing.probe_timeout()};
    AdaptiveTimeout progress_timeout_{options_.timing.progress_timeout(), 32 * options_.timing.progress_timeout()};
    Instant waiting_since_{};           ///< for the next welcome, ack or bye
    Instant probe_deadline_{};          ///< for sending a probe, or for the answer to it
    std::optional<Instant> probed_at_;  ///< none: the node has spoken since the last probe
    Duration slowest_probe_{};          ///< since the last ack
    bool is_silent_ = false;            ///< a probe has timed out. The link stays open, and others race against it
    bool leave_requested_ = false;
    std::optional<Claim::Purpose> claim_;
    bool was_welcomed_ = false;
    limits::ClientLimits node_limits_;
    Instant pause_until_{};
    Instant progress_deadline_{};
    std::optional<ClientError> last_error_;
    std::size_t last_error_at_ = 0;  ///< what Dialer::failed_turns() was then

    std::deque<Entry> backlog_;
    std::size_t next_ = 0;     ///< index of the next batch to send over this link
    std::size_t skipped_ = 0;  ///< the batches before this index are written, and only wait for an ack
    Batch open_;               ///< the batch that new messages go to. It comes after all of backlog_
    Ordinal last_ordinal_{0};
    ClientSequence sent_{0};  ///< the highest one that may have been pushed
    Round session_epoch_{0};  ///< of the session in which they were pushed; 0 until the first welcome
    ClientSequence acked_{0};
    ClientSequence assigned_{0};       ///< the last one that was given to a message
    std::size_t in_flight_bytes_ = 0;  ///< size of the frames of the batches from skipped_ to next_
    std::size_t unsettled_messages_ = 0;
    std::size_t unsettled_bytes_ = 0;
};

}  // namespace anel::client
