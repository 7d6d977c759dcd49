// What the session does with the answers of a node.
#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/src/session/session.hpp"
#include "common/assert.hpp"
#include "common/plural.hpp"

namespace anel::client {
namespace {

constexpr std::size_t hellos_in_row_max = 3;
constexpr auto busy_text = "the node takes no more messages for now";

Code code_of(RejectCode code) {
    switch (code) {
        case RejectCode::too_large: return Code::too_large;
        case RejectCode::malformed: return Code::malformed;
        case RejectCode::conflict: return Code::conflict;
        case RejectCode::session_retired: return Code::session_retired;
        case RejectCode::wrong_name: return Code::wrong_name;
        case RejectCode::other_ledger: return Code::other_ledger;
        case RejectCode::other_history: return Code::other_history;
        case RejectCode::gap: return Code::gap;
        case RejectCode::hello_first: return Code::hello_first;
        case RejectCode::no_ring: return Code::no_ring;
        case RejectCode::too_many_sessions: return Code::too_many_sessions;
        case RejectCode::shutting_down: return Code::shutting_down;
        case RejectCode::disk_full: return Code::disk_full;
        case RejectCode::ledger_away: return Code::ledger_away;
        case RejectCode::busy: return Code::busy;
        case RejectCode::unknown: break;
    }
    return Code::unsupported;
}

ClientError error_of(const Reject& reject) { return {code_of(reject.code), reject.text}; }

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

/// Adds the nodes that a node reports, so that a client that was given one address survives the loss of that node.
///
/// Learned nodes are tried after the named ones, and may be unreachable from this client. So a named node gets another
/// turn between any two of them. With node a named, and b, c and d learned, the order is a, b, a, c, a, d.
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

/// Any address may lead to the node of another ring, and what the client sends must not go there. For example, a node
/// of ours has stopped, and a stranger has taken its port. Or the client reaches its node through a tunnel, and that
/// node calls itself 127.0.0.1:5000, which on the client's machine is a ring of its own.
void Session::on_reply(const NodesReply& ring, Instant now, Actions& actions) {
    if (cursor_.ledger == LedgerId{}) cursor_.ledger = ring.ledger;
    const auto other_ledger = [&](std::string_view what) {
        return ClientError{Code::other_ledger, fmt::format("{} {}: it has ledger {:016x}, and this client {:016x}",
                                                           node(), what, ring.ledger.value, cursor_.ledger.value)};
    };
    if (!are_related(ring.ledger, cursor_.ledger)) {
        pass_over(other_ledger("is a node of another ring"), now, actions);
    } else if (former_ledgers_.contains(ring.ledger)) {
        pass_over(other_ledger("runs on a folder from before a restore"), now, actions);
    } else {
        ledger_ = ring.ledger;
        living_ = ring.nodes;
        // An adopted copy beside the true ring must not make the client forget the nodes of that ring.
        if (ledger_ == cursor_.ledger) learn_nodes(living_);
    }
}

/// Makes the ledger of this node the client's own, if `anel repair --adopt` has begun it. There is no way back.
void Session::switch_ledger() {
    if (ledger_ == cursor_.ledger) return;
    former_ledgers_.insert(std::exchange(cursor_.ledger, ledger_));
    learn_nodes(living_);
}

/// Leaves a node at which the client cannot continue, however long it waits.
void Session::pass_over(const ClientError& error, Instant now, Actions& actions) {
    lacking_.insert(node());
    fail_over(error, now, actions);
}

/// A node has the cursor, or may have it. So the earlier answers of other nodes no longer count.
void Session::forget_suspected_loss() {
    suspected_loss_.reset();
    lacking_.clear();
}

void Session::on_reply(const Welcome& welcome, Instant now, Actions& actions) {
    if (state_ != LinkState::greeting) return;
    redirect_.arrived();
    dialer_.close_others(actions);
    node_limits_ = welcome.limits;
    // What was pushed in one session must not continue in another, which does not know what the first one wrote. (No
    // node welcomes a client to a session other than the one that it names. But this process may have been restored
    // from an earlier time.)
    if (session_epoch_to_name().value != 0 && welcome.session_epoch != session_epoch_) {
        leave_session({Code::session_retired, "what was sent belongs to a session that has ended"}, now, actions);
        return;
    }
    session_epoch_ = welcome.session_epoch;
    if (sent_.value == 0 || (claim_ && !was_welcomed_)) {
        // The session is new, or an earlier instance has written to it. Our numbers follow those that it has.
        acked_ = welcome.last;
        assigned_ = welcome.last;
    } else if (welcome.last > assigned_) {
        end({Code::conflict, "another process pushes under this client id and instance"}, actions);
        return;
    } else if (welcome.last < acked_) {
        // The node could not check the cursor, because its index is damaged there.
        const auto text = fmt::format("the ledger no longer has the last {} acked to this client",
                                      plural(acked_.value - welcome.last.value, "message"));
        lose_history({std::nullopt, cursor_.sequence, text}, now, actions);
        return;
    }
    switch_ledger();
    forget_suspected_loss();
    if (claim_ && !std::exchange(was_welcomed_, true)) {
        // Every later hello names the session epoch, even if nothing was pushed. Otherwise the client could take the
        // session back from a stranger, and its numbers would begin elsewhere.
        sent_ = std::max(welcome.last, ClientSequence{1});
        actions.emplace_back(Welcomed{});
    }
    if (claim_ == Claim::Purpose::probe) {
        end({Code::closed, "the probe has its answer"}, actions);
        return;
    }
    // A welcome is not an ack: what it calls written need not be durable yet. So the last message that is written is
    // sent again, in a batch of its own. Its ack covers all before it.
    //
    // For example, messages 1 to 9 were sent, and the welcome says 6. Message 6 goes out again, alone, and 7 to 9
    // follow. The ack for 6 settles 1 to 6.
    if (welcome.last > acked_) {
        cut_before(welcome.last.next());
        resend_from(welcome.last);
    } else {
        resend_from(welcome.last.next());
    }
    skipped_ = next_;
    in_flight_bytes_ = 0;
    // A refusal stays while messages wait: a node with a full disk, for example, welcomes and then refuses again.
    if (unsettled_messages_ == 0 || (last_error_ && last_error_->code == Code::unreachable)) last_error_.reset();
    if (unsettled_messages_ == 0) dialer_.reset_backoff();
    state_ = LinkState::pushing;
    expect_answer(now);
    expect_progress(now);
    send_pending(now, actions);
}

void Session::on_reply(const Ack& ack, Instant now, Actions& actions) {
    if (ack.last > assigned_ || ack.last <= acked_) return;
    settle_acked(ack, actions);
    last_error_.reset();
    dialer_.reset_backoff();
    hellos_in_row_ = 0;
    final_refusals_ = 0;
    if (!options_.stay) redirect_.acked(ack.holder, node(), now);
    if (unsettled_messages_ == 0) redirect_.on_idle(now);
    probe_timeout_.answered_in(std::exchange(slowest_probe_, {}));
    progress_timeout_.answered_in(now - waiting_since_);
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
    pause_until_ = now + std::min<Duration>(asked, options_.timing.answer_timeout);
    state_ = LinkState::paused;
    record_error({Code::busy, busy_text}, node());
}

/// The session is over: the ledger has forgotten it, or another instance has the client id. If this answers a push, it
/// comes after all acks, and from `sequence` on nothing was written and never will be. So those messages can go out
/// again under another instance.
void Session::lose_session(const Reject& reject, Instant now, Actions& actions) {
    // Another instance said its first hello in the same round, and won. Its process may be dead by now.
    if (sent_.value == 0 && reject.code == RejectCode::conflict) {
        fail_over(error_of(reject), now, actions);
        return;
    }
    cut_before(reject.sequence);
    if (const auto index = find(reject.sequence)) take_numbers_back(*index);
    leave_session(error_of(reject), now, actions);
}

/// Ends the session. The outcome of the messages that still have numbers stays unknown. The client continues as a new
/// instance if it lost nothing but a session that was idle for long.
void Session::leave_session(const ClientError& error, Instant now, Actions& actions) {
    if (error.code == Code::session_retired && !has_numbered() && !claim_) renew_instance(now, actions);
    else end(error, actions);
}

/// This node lacks messages that were acked. It may be an old copy beside the true ring, so every other node is asked
/// first. Silence is no answer: the true ring may be restarting. But a machine may also be dead for good, so the client
/// waits for a named node only up to the loss timeout.
///
/// Then the user is told, and the client continues as a new instance: no number of the old one is used again, so no new
/// message can be taken for a repeat of a lost one.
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
    // Later hellos still carry a cursor, without a hash, because an even older backup may be restored next.
    cursor_ = {.ledger = ledger_, .sequence = Sequence{lost.first ? lost.first->value - 1 : 0}};
    forget_suspected_loss();
    last_error_.reset();
    settle_unknown(error, actions);
    renew_instance(now, actions);
}

/// Continues as a new instance, with the messages that have no numbers. It opens a new link, so that no late answer to
/// the old instance can be mistaken for an answer to the new one.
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
        case RejectCode::too_large:
        case RejectCode::malformed: on_refused_batch(reject, now, actions); return;
        case RejectCode::session_retired:
            // The ring has decided the bye, or needs none.
            if (leave_requested_ && unsettled_messages_ == 0) finish_leaving(actions);
            else lose_session(reject, now, actions);
            return;
        case RejectCode::conflict: lose_session(reject, now, actions); return;
        case RejectCode::wrong_name: end(error_of(reject), actions); return;
        case RejectCode::other_history: {
            const auto first =
                reject.sequence.value == 0 ? std::nullopt : std::optional{Sequence{reject.sequence.value}};
            lose_history({first, cursor_.sequence, reject.text}, now, actions);
            return;
        }
        case RejectCode::gap:
        case RejectCode::hello_first:
            // With a sequence, this answers a batch sent before the hello, and the answer to the hello is still to
            // come. Without one, it answers the hello: the session changed while the hello waited.
            if (state_ == LinkState::greeting && reject.sequence.value != 0) return;
            if (hellos_in_row_ >= hellos_in_row_max) fail_over(error_of(reject), now, actions);
            else greet(now, actions);
            return;
        case RejectCode::other_ledger: pass_over(error_of(reject), now, actions); return;
        case RejectCode::busy:  // these two are only for plain text
        case RejectCode::unknown:
        case RejectCode::no_ring:
        case RejectCode::too_many_sessions:
        case RejectCode::shutting_down:
        case RejectCode::disk_full:
        case RejectCode::ledger_away:
            forget_suspected_loss();
            fail_over(error_of(reject), now, actions);
            return;
    }
}

/// `too_large` or `malformed` is final for one message. If its batch has several, the batch is halved until the message
/// is found. The messages after it must not be lost.
void Session::on_refused_batch(const Reject& reject, Instant now, Actions& actions) {
    const auto error = error_of(reject);
    if ((state_ == LinkState::greeting && reject.sequence.value == 0) || claim_) {
        // The hello itself is refused, as any node would do. Or this client must leave no message out.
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

/// Another node may have taken the message, so its number cannot be reused. Tries the other nodes for two laps, and
/// then gives up the session.
void Session::retry_elsewhere(const ClientError& error, Instant now, Actions& actions) {
    if (++final_refusals_ > 2 * dialer_.nodes().size()) end(error, actions);
    else fail_over(error, now, actions);
}

void Session::on_reply(const Byed&, Instant, Actions& actions) {
    if (state_ == LinkState::leaving) finish_leaving(actions);
}

void Session::finish_leaving(Actions& actions) {
    state_ = LinkState::ended;
    last_error_.reset();
    dialer_.close_all(actions);
    actions.emplace_back(Ended{.bye_is_durable = true});
}

}  // namespace anel::client
