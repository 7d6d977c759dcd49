// The session's handling of replies from nodes.
#include <algorithm>
#include <format>
#include <string_view>
#include <utility>

#include "client/src/session/session.hpp"
#include "common/base/assert.hpp"
#include "common/text/plural.hpp"

namespace anel::client {
namespace {

constexpr std::size_t hellos_in_row_max = 3;
constexpr auto busy_text = "the node is temporarily not accepting messages";

ClientError error_of(const Reject& reject) { return {reject.code, reject.text}; }

}  // namespace

std::optional<Input> decode_input(BytesView frame) {
    auto reply = decode_reply(frame);
    if (reply) return *reply ? std::optional<Input>{Replied{std::move(**reply)}} : std::nullopt;
    const bool is_newer = reply.error().code == ErrorCode::unsupported;
    return Disconnected{reply.error().message(), is_newer ? Code::unsupported : Code::unreachable};
}

void Session::dispatch(const ClientReply& reply, Instant now, Actions& actions) {
    const auto handle = [&](const auto& one) {
        // The client id is empty if the node could not read it.
        if constexpr (requires { one.client_id; }) {
            if (!one.client_id.empty() && one.client_id != options_.client_id) return;
        }
        on_reply(one, now, actions);
    };
    std::visit(handle, reply);
}

/// Adds discovered nodes to the list, so that a client configured with a single address can still fail over.
///
/// Discovered nodes may be unreachable from this client, so they are tried last and interleaved with the configured
/// ones. For example, if node A is configured and B, C and D are discovered, the order is A, B, A, C, A, D.
void Session::learn_nodes(const std::vector<std::string>& living) {
    redirect_.set_living_nodes(living);
    const auto& named = options_.nodes;
    auto nodes = named;
    std::size_t learned = 0;
    for (const auto& node : living) {
        if (std::find(named.begin(), named.end(), node) != named.end()) continue;
        if (learned > 0) nodes.push_back(named[(learned - 1) % named.size()]);
        nodes.push_back(node);
        ++learned;
    }
    dialer_.set_nodes(std::move(nodes));
}

/// Verifies that the node belongs to our ring before we send it any messages. Another ring may have taken over the port
/// of a stopped node. Similarly, a node behind a tunnel may advertise 127.0.0.1:5001, which on the client's machine
/// could belong to a different ring.
void Session::on_reply(const NodesReply& ring, Instant now, Actions& actions) {
    if (cursor_.ledger == LedgerId{}) cursor_.ledger = ring.ledger;
    const auto other_ledger = [&](std::string_view what) {
        return ClientError{Code::other_ledger,
                           std::format("{} {}: it has ledger {:016x}, but this client expects {:016x}", node(), what,
                                       ring.ledger.value, cursor_.ledger.value)};
    };
    if (!are_related(ring.ledger, cursor_.ledger)) {
        pass_over(other_ledger("belongs to another ring"), now, actions);
    } else if (former_ledgers_.contains(ring.ledger)) {
        pass_over(other_ledger("still uses the data folder from before a restore"), now, actions);
    } else {
        ledger_ = ring.ledger;
        living_ = ring.nodes;
        // Use the node list only if the ledger id matches ours. A node with a different id may be running on a restored
        // backup while the original ring still exists.
        if (ledger_ == cursor_.ledger) learn_nodes(living_);
    }
}

/// Permanently switches to the current node's ledger if `anel repair --adopt` has given it a new id.
void Session::switch_ledger() {
    if (ledger_ == cursor_.ledger) return;
    former_ledgers_.insert(std::exchange(cursor_.ledger, ledger_));
    learn_nodes(living_);
}

/// Fails over from a node that will never be able to serve this client.
void Session::pass_over(const ClientError& error, Instant now, Actions& actions) {
    lacking_.insert(node());
    fail_over(error, now, actions);
}

/// Handles a ring that serves only its own machine. A client that no node has ever served stops, because it is set up
/// wrongly. Any other keeps its messages, because the ring was closed by a change that the operator can undo.
void Session::lack_key(const ClientError& error, Instant now, Actions& actions) {
    closed_to_us_.insert(node());
    const auto is_closed = [&](const auto& one) { return closed_to_us_.contains(one); };
    if (!was_served_ && std::ranges::all_of(options_.nodes, is_closed)) return end(error, actions);
    forget_suspected_loss();
    fail_over(error, now, actions);
}

/// Discards earlier reports of data loss. Called when we find a node whose ledger may still contain our last acked
/// message.
void Session::forget_suspected_loss() {
    suspected_loss_.reset();
    lacking_.clear();
}

void Session::on_reply(const Welcome& welcome, Instant now, Actions& actions) {
    if (state_ != LinkState::greeting) return;
    was_served_ = true;
    redirect_.arrived();
    confirmed_at_ = now;
    dialer_.close_others(actions);
    node_limits_ = welcome.limits;
    // We must not resend messages in a different session, because the ring could not detect duplicates there. A node
    // only replies with the session that we requested, but a mismatch is still possible if this process was restored
    // from a snapshot.
    if (session_epoch_to_name().value != 0 && welcome.session_epoch != session_epoch_) {
        leave_session({Code::session_retired, "the pending messages belong to a session that has ended"}, now, actions);
        return;
    }
    session_epoch_ = welcome.session_epoch;
    if (sent_.value == 0 || (claim_ && !was_welcomed_)) {
        // The session is new or was used by an earlier instance. Continue numbering after its last message.
        acked_ = welcome.last;
        assigned_ = welcome.last;
    } else if (welcome.last > assigned_) {
        end({Code::conflict, "another process is pushing under this client id and instance"}, actions);
        return;
    } else if (welcome.last < acked_) {
        // Acked messages are missing. The node normally detects this when it checks the cursor in our hello, but a
        // damaged index can prevent that check.
        const auto text = std::format("the ledger no longer has the last {} acked to this client",
                                      plural(acked_.value - welcome.last.value, "message"));
        lose_history({std::nullopt, cursor_.sequence, text}, now, actions);
        return;
    }
    switch_ledger();
    forget_suspected_loss();
    if (claim_ && !std::exchange(was_welcomed_, true)) {
        // Make `sent_` nonzero, so that later hellos can only resume this exact session. Otherwise, a reconnect could
        // take the session back from another process, and our message numbers would no longer match the ring's.
        sent_ = std::max(welcome.last, ClientSequence{1});
        welcome_sequence_ = welcome.sequence;
        actions.emplace_back(Welcomed{});
    }
    if (claim_ == Claim::Purpose::probe) {
        end({Code::closed, "the session was closed after its state had been queried"}, actions);
        return;
    }
    // A welcome is not an ack, so the messages that it reports as written may not be durable yet. Resend the last
    // written message on its own to get an ack that covers them all.
    //
    // For example, we sent messages 1 to 9 and the welcome reports 6. We resend 6 alone, followed by 7 to 9. The ack
    // for 6 confirms 1 to 6.
    if (welcome.last > acked_) {
        cut_before(welcome.last.next());
        resend_from(welcome.last);
    } else {
        resend_from(welcome.last.next());
    }
    skipped_ = next_;
    in_flight_bytes_ = 0;
    // While messages are pending, keep reporting the last rejection, because a welcome does not mean that the problem
    // is solved. A node with a full disk, for example, accepts the hello but rejects the next push.
    if (unsettled_messages_ == 0 || (last_error_ && last_error_->code == Code::unreachable)) last_error_.reset();
    if (unsettled_messages_ == 0) dialer_.reset_backoff();
    state_ = LinkState::pushing;
    expect_answer(now);
    expect_progress(now);
    send_pending(now, actions);
}

void Session::on_reply(const Compared& compared, Instant, Actions& actions) {
    if (!comparison_) return;
    compared_ = compared;
    end({Code::closed, "the session was closed after the messages had been compared"}, actions);
}

void Session::on_reply(const Ack& ack, Instant now, Actions& actions) {
    if (ack.last > assigned_ || ack.last <= acked_) return;
    settle_acked(ack, actions);
    regrouping_.acked(unsettled_messages_, now);
    confirmed_at_ = now;
    if (!options_.stay) redirect_.acked(ack.holder, node(), now);
    made_progress(now, actions);
}

void Session::on_reply(const KeyedAck& ack, Instant now, Actions& actions) {
    const auto in_flight = keyed_in_flight_.size();
    const auto settle_push = [&](const KeyedAck::Push& push) {
        const Ordinal ordinal{push.request};
        if (!keyed_in_flight_.contains(ordinal)) return;
        Settled settled{ordinal, ordinal, Durable{push.first, ack.round}};
        for (std::uint64_t index = 0; index < push.count; ++index)
            settled.sequences.push_back({push.first.value + index});
        advance_cursor(settled.sequences.back(), ack.hash);
        settle_keyed(std::move(settled), actions);
    };
    settle_push({ack.request, ack.first, ack.count});
    std::ranges::for_each(ack.others, settle_push);
    if (keyed_in_flight_.size() == in_flight) return;
    keyed_pause_.answered_in({});
    regrouping_.acked(unsettled_messages_, now);
    made_progress(now, actions, in_flight - keyed_in_flight_.size());
}

void Session::on_reply(const KeyedReject& reject, Instant now, Actions& actions) {
    const Ordinal ordinal{reject.request};
    if (keyed_in_flight_.erase(ordinal) == 0) return;
    ClientError error{reject.code == Code::unknown ? Code::no_ring : reject.code, reject.text};
    if (reject.code == Code::conflict) error.code = Code::idempotency_conflict;  // the session is not affected
    if (is_final(reject.code)) {
        settle_keyed({ordinal, ordinal, Refused{error}}, actions);
        made_progress(now, actions);
    } else if (reject.code != Code::busy) {
        fail_over(error, now, actions);
    } else if (state_ == LinkState::pushing) {
        pause_for(keyed_pause_.get(), now);
        keyed_pause_.grow();
    }
}

void Session::made_progress(Instant now, Actions& actions, std::size_t pushes) {
    slow_start_.acked(pushes);
    last_error_.reset();
    dialer_.reset_backoff();
    hellos_in_row_ = 0;
    final_refusals_ = 0;
    // Without a probe, all we know is that a round trip takes no longer than this ack.
    probe_timeout_.answered_in(std::exchange(slowest_probe_, std::nullopt).value_or(now - waiting_since_));
    progress_timeout_.answered_in(now - waiting_since_);
    ack_times_ = {ack_times_.back(), now - waiting_since_};
    expect_answer(now);
    expect_progress(now);
    send_pending(now, actions);
}

void Session::on_reply(const Busy& busy, Instant now, Actions& actions) {
    if (state_ == LinkState::greeting || state_ == LinkState::leaving) {
        forget_suspected_loss();
        fail_over({Code::busy, busy_text}, now, actions);
        return;
    }
    if (!find(busy.first)) return;
    resend_from(busy.first);
    const std::chrono::milliseconds asked{std::clamp<std::uint64_t>(busy.retry_after_ms, 1, 60'000)};
    pause_for(std::min<Duration>(asked, options_.timing.answer_timeout), now);
}

void Session::pause_for(Duration time, Instant now) {
    pause_until_ = now + time;
    state_ = LinkState::paused;
    slow_start_.refused();
    record_error({Code::busy, busy_text}, node());
}

/// Handles a session that was retired or taken over by another instance. If the rejection refers to a push, all acks
/// have already arrived, and messages from `sequence` onward will never be written. They can safely be resent by a new
/// instance.
void Session::lose_session(const Reject& reject, Instant now, Actions& actions) {
    // Another instance claimed this client id in the same round. Retry, since the other process may have exited by now.
    if (sent_.value == 0 && reject.code == Code::conflict) {
        fail_over(error_of(reject), now, actions);
        return;
    }
    cut_before(reject.sequence);
    if (const auto index = find(reject.sequence)) take_numbers_back(*index);
    leave_session(error_of(reject), now, actions);
}

/// Reports the unacked messages as Unknown. Opens a new session if the old one simply expired and there are no such
/// messages, or if it was ephemeral, because those can expire within seconds. Otherwise, stops the client.
void Session::leave_session(const ClientError& error, Instant now, Actions& actions) {
    const bool can_continue = error.code == Code::session_retired && !claim_ && (options_.ephemeral || !has_numbered());
    if (!can_continue) return end(error, actions);
    settle_unknown(error, actions);
    renew_instance(now, actions);
}

/// Handles a node that is missing acked messages. It may be running on an old backup while the real ring still exists,
/// so we try every other node first. An unreachable node may be either restarting or permanently gone, so we wait for
/// configured nodes until the loss timeout.
///
/// We then report the loss and continue as a new instance, so that new messages cannot be mistaken for duplicates of
/// lost ones.
void Session::lose_history(const Lost& lost, Instant now, Actions& actions) {
    const ClientError error{Code::other_history, lost.text};
    if (!suspected_loss_) suspected_loss_ = SuspectedLoss{now, dialer_.failed_turns()};
    lacking_.insert(node());
    const bool all_tried = dialer_.failed_turns() + 1 >= suspected_loss_->at + dialer_.nodes().size();
    const bool all_lack = std::ranges::all_of(options_.nodes, [&](const auto& one) { return lacking_.contains(one); });
    if (!all_tried || (!all_lack && now < suspected_loss_->since + options_.timing.loss_timeout())) {
        fail_over(error, now, actions);
        return;
    }
    if (claim_) {
        end(error, actions);
        return;
    }
    actions.emplace_back(lost);
    switch_ledger();
    // Move the cursor back to just before the lost messages, so that we can still detect a restore of an even older
    // backup. We do not know the hash at that position.
    cursor_ = {.ledger = ledger_, .sequence = Sequence{lost.first ? lost.first->value - 1 : 0}};
    forget_suspected_loss();
    last_error_.reset();
    settle_unknown(error, actions);
    while (has_sent_keyed()) abandon_keyed(keyed_.begin()->first, error, actions);
    renew_instance(now, actions);
}

/// Opens a new session under a new instance number, keeping the unsent messages. Also reconnects, so that late replies
/// for the old session cannot be mistaken for new ones.
void Session::renew_instance(Instant now, Actions& actions) {
    ANEL_ASSERT(!has_numbered());
    instance_ = fresh_instance_();
    sent_ = {};
    session_epoch_ = {};
    acked_ = {};
    assigned_ = {};
    final_refusals_ = 0;
    reconnect(node(), now, actions);
}

void Session::on_reply(const Reject& reject, Instant now, Actions& actions) {
    switch (reject.code) {
        case Code::too_large:
        case Code::malformed: on_refused_batch(reject, now, actions); return;
        case Code::session_retired:
            // If we are closing, the session is already gone, so no bye is needed.
            if (leave_requested_ && unsettled_messages_ == 0) finish_leaving(actions);
            else lose_session(reject, now, actions);
            return;
        case Code::conflict: lose_session(reject, now, actions); return;
        case Code::wrong_name: end(error_of(reject), actions); return;
        case Code::other_history: {
            const auto first =
                reject.sequence.value == 0 ? std::nullopt : std::optional{Sequence{reject.sequence.value}};
            lose_history({first, cursor_.sequence, reject.text}, now, actions);
            return;
        }
        case Code::gap:
        case Code::hello_first:
            // If the rejection has a sequence, it refers to a batch that we sent before our hello, so keep waiting for
            // the welcome. Otherwise, the hello itself was rejected, because the session changed while it was queued.
            if (state_ == LinkState::greeting && reject.sequence.value != 0) return;
            if (hellos_in_row_ >= hellos_in_row_max) fail_over(error_of(reject), now, actions);
            else greet(now, actions);
            return;
        case Code::other_ledger: pass_over(error_of(reject), now, actions); return;
        case Code::needs_key: lack_key(error_of(reject), now, actions); return;
        default:  // another node may accept the request
            forget_suspected_loss();
            fail_over(error_of(reject), now, actions);
            return;
    }
}

/// Handles `too_large` and `malformed`, which permanently reject one message. Bisects the batch to isolate that
/// message, so that the others are still delivered.
void Session::on_refused_batch(const Reject& reject, Instant now, Actions& actions) {
    const auto error = error_of(reject);
    if (comparison_) return fail_over(error, now, actions);  // this node may not have been upgraded yet
    if ((state_ == LinkState::greeting && reject.sequence.value == 0) || claim_) {
        // Stop the client. If the hello was rejected as invalid, every other node would reject it too. If a Producer's
        // message was rejected, we cannot continue, because a Producer must not skip messages.
        end(error, actions);
        return;
    }
    const auto index = find(reject.sequence);
    if (!index || backlog_[*index].sent_before) {
        retry_elsewhere(error, now, actions);
        return;
    }
    const auto first = backlog_[*index].first;
    if (first == reject.sequence && backlog_[*index].batch.count() > 1) {
        split(*index, backlog_[*index].batch.count() / 2);
    } else {
        cut_before(reject.sequence);
        cut_before(reject.sequence.next());
        refuse_entry(*find(reject.sequence), error, actions);
    }
    resend_from(first);
    send_pending(now, actions);
}

/// Handles the rejection of a resent message. We cannot drop the message and reuse its number, because the previous
/// node may have accepted it. Instead, we try every node twice, and then end the session.
void Session::retry_elsewhere(const ClientError& error, Instant now, Actions& actions) {
    if (++final_refusals_ > 2 * dialer_.nodes().size()) end(error, actions);
    else fail_over(error, now, actions);
}

void Session::on_reply(const ByeReply&, Instant, Actions& actions) {
    if (state_ == LinkState::leaving) finish_leaving(actions);
}

void Session::finish_leaving(Actions& actions) {
    state_ = LinkState::ended;
    last_error_.reset();
    dialer_.close_all(actions);
    actions.emplace_back(Ended{.bye_is_durable = true});
}

}  // namespace anel::client
