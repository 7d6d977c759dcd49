// The session's connection handling: hellos, sending, timeouts and failover.
#include <algorithm>
#include <format>

#include "client/src/session/session.hpp"
#include "common/base/assert.hpp"

namespace anel::client {
namespace {

/// Probe timeouts allow for networks as slow as 16 KiB/s.
constexpr std::chrono::microseconds time_per_kib_max{62'500};

/// After this much idle time, an ephemeral client checks that its session still exists before it sends a message. If it
/// found out afterwards, it might not be able to tell whether the message was written.
constexpr std::chrono::minutes confirm_after{1};

/// Returns an error message if the batch exceeds the node's limits.
///
/// We cannot leave this check to the node, because it disconnects clients that send oversized frames. Also, each
/// rejection renumbers the later messages, so a second rejection could be attributed to the wrong message.
std::optional<std::string> why_too_large(const Batch& batch, const limits::ClientLimits& node) {
    if (batch.frame_bytes() > node.batch_bytes)
        return std::format("the node accepts frames of at most {} bytes", node.batch_bytes);
    if (batch.largest_payload() <= node.message_bytes) return std::nullopt;
    return std::format("the message has {} bytes; the limit is {}", batch.largest_payload(), node.message_bytes);
}

}  // namespace

void Session::step(const Input& input, LinkNumber link, Instant now, Actions& actions) {
    if (state_ == LinkState::ended) return;
    if (std::holds_alternative<Ticked>(input)) return tick(now, actions);
    if (std::holds_alternative<LeaveRequested>(input)) {
        leave_requested_ = true;
        if (defers_hello_ && unsettled_messages_ == 0) return finish_leaving(actions);
        return send_pending(now, actions);
    }
    auto* attempt = dialer_.find(link);
    if (attempt == nullptr) return;
    std::visit(Overloaded{
                   [&](const LookingUp& host) {
                       attempt->timeout_text = std::format("the name '{}' was not resolved in time", host.name);
                   },
                   [&](const LookedUp&) { attempt->timeout_text = "the connection timed out"; },
                   [&](const Accepted&) { attempt->is_accepted = true; },
                   [&](const Connected&) {
                       attempt->timeout_text = "no answer in time";
                       actions.emplace_back(SendFrame{link, Blob::of(encode(NodesRequest{}))});
                   },
                   [&](const Disconnected& gone) {
                       // A node whose reply we cannot parse may still have our messages.
                       if (gone.code == Code::unsupported) forget_suspected_loss();
                       link_failed(link, {gone.code, gone.why}, now, actions);
                   },
                   [&](const Replied& replied) { take_reply(link, replied.reply, now, actions); },
                   [](const auto&) {},
               },
               input);
}

/// Returns true if the batch can be sent now. New messages are held back if we are about to switch to the token holder.
/// Otherwise, they would have to be resent to the new node, and their acks might not include ledger sequences.
bool Session::may_send(const Entry& entry) const {
    if (!entry.numbered() && redirect_.target() && next_ > 0) return false;
    if (next_ - skipped_ >= slow_start_.frames_max()) return false;
    return in_flight_bytes_ == 0 || in_flight_bytes_ + entry.batch.frame_bytes() <= node_limits_.window_bytes;
}

bool Session::wants_step() const {
    if (state_ != LinkState::pushing) return false;
    if (keyed_to_send() > 0) return true;
    if (next_ < backlog_.size()) return may_send(backlog_[next_]);
    return next_ == 0 && !open_.empty() && !regrouping_.due();
}

bool Session::sends_alone() const {
    if (redirect_.target() || regrouping_.due() || leave_requested_) return false;
    if (state_ != LinkState::pushing || !backlog_.empty()) return false;
    if (keyed_.empty()) return !open_.empty() && !why_too_large(open_, node_limits_);
    return unsettled_messages_ == 1 && keyed_in_flight_.empty() && !why_keyed_too_large(keyed_.begin()->second);
}

std::optional<Instant> Session::next_wakeup() const {
    if (state_ == LinkState::ended) return std::nullopt;
    if (is_dialing()) return dialer_.due();
    if (state_ == LinkState::paused) return std::min(pause_until_, progress_deadline_);
    if (awaits_answer()) return std::min(probe_deadline_, progress_deadline_);
    return regrouping_.due();
}

void Session::tick(Instant now, Actions& actions) {
    if (state_ == LinkState::paused) {
        if (now >= progress_deadline_)
            return fail_over({Code::unreachable, "the node was busy for too long"}, now, actions);
        if (now < pause_until_) return;
        state_ = LinkState::pushing;
        expect_answer(now);
    } else if (awaits_answer() && !is_silent_) {
        if (now >= progress_deadline_) {
            progress_timeout_.grow();
            const auto* text = state_ == LinkState::pushing ? "no ack in time" : "no answer in time";
            return fail_over({Code::unreachable, text}, now, actions);
        }
        if (now >= probe_deadline_ && probed_at_) is_silent_ = true;
        else if (now >= probe_deadline_) probe(now, actions);
    }
    dial(now, actions);
    send_pending(now, actions);
}

// --- the link ------------------------------------------------------------------------------------

void Session::dial(Instant now, Actions& actions) {
    if (!is_dialing()) return;
    if (const auto* late = dialer_.overdue(now)) record_failure(*late, {Code::unreachable, late->timeout_text});
    dialer_.dial(now, actions);
}

/// Handles a reply. While connecting, chooses the first link that responds and sends the hello only on that link.
void Session::take_reply(LinkNumber link, const ClientReply& reply, Instant now, Actions& actions) {
    if (link == dialer_.link()) {
        heard_from_node(now, actions);
        return dispatch(reply, now, actions);
    }
    if (!is_dialing()) return dialer_.failed(link, now, actions);
    if (is_silent_) probe_timeout_.grow();  // the probe may just have been stuck behind a large frame
    leave_link();
    dialer_.choose(link, actions);
    state_ = LinkState::greeting;
    dispatch(reply, now, actions);
    if (link != dialer_.link()) return;
    if (defers_hello_ && unsettled_messages_ == 0) stand_by(actions);
    else greet(now, actions);
}

/// Keeps the link without a session. send_pending() sends the hello once there is a message.
void Session::stand_by(Actions& actions) {
    state_ = LinkState::pushing;
    dialer_.close_others(actions);
    dialer_.reset_backoff();
    last_error_.reset();
}

void Session::heard_from_node(Instant now, Actions& actions) {
    const auto& timing = options_.timing;
    const auto took = now - probed_at_.value_or(now);
    if (std::exchange(probed_at_, std::nullopt)) slowest_probe_ = std::max(slowest_probe_.value_or(took), took);
    if (std::exchange(is_silent_, false)) {
        // The node has answered after all, so increase the probe timeout. Skip this after a very long delay, which
        // indicates an outage rather than a slow link.
        if (took <= timing.answer_timeout) probe_timeout_.grow();
        progress_deadline_ += took;
        dialer_.choose(link(), actions);
        if (last_error_ && last_error_->code == Code::unreachable) last_error_.reset();
    }
    probe_deadline_ = now + probe_interval(now);
}

/// To spare an overloaded ring, probes become rarer if its acks are slow, and the longer we wait. One slow ack is not
/// enough, because it may have been an outage.
Duration Session::probe_interval(Instant now) const {
    const auto wanted = std::max(now - waiting_since_, 3 * std::ranges::min(ack_times_));
    return std::clamp<Duration>(wanted, options_.timing.probe_after(), options_.timing.answer_timeout / 2);
}

/// Checks that the node is responsive by sending a `nodes` request, which the node can answer without involving the
/// ring.
void Session::probe(Instant now, Actions& actions) {
    auto bytes = in_flight_bytes_;
    for (const auto ordinal : keyed_in_flight_) bytes += keyed_.at(ordinal).frame.size();
    const auto longest = options_.timing.answer_timeout + time_per_kib_max * static_cast<std::int64_t>(bytes / 1024);
    probed_at_ = now;
    probe_deadline_ = now + std::min<Duration>(probe_timeout_.get(), longest);
    actions.emplace_back(SendFrame{link(), Blob::of(encode(NodesRequest{}))});
}

/// Resets the per-link state. All unacked messages will be resent.
void Session::leave_link() {
    state_ = LinkState::connecting;
    is_silent_ = false;
    hellos_in_row_ = 0;
    redirect_.start_over();
    for (auto& entry : backlog_) {
        if (!entry.numbered()) break;
        entry.sent_before = true;
    }
    send_next_from(0);
    keyed_in_flight_.clear();
}

/// Updates last_error(). A rejection is more informative than a connection failure, so a connection failure only
/// replaces it after all other nodes have been tried.
void Session::record_error(const ClientError& error, const std::string& address) {
    const bool has_refusal = last_error_ && last_error_->code != Code::unreachable;
    const bool is_recent = dialer_.failed_turns() < last_error_at_ + dialer_.nodes().size();
    if (error.code == Code::unreachable && has_refusal && is_recent) return;
    last_error_ = {error.code, std::format("{} (at {})", error.text, address)};
    last_error_at_ = dialer_.failed_turns();
}

/// Records a failed connection. If the client was switching to the token holder, it returns to its previous node.
void Session::record_failure(const Dialer::Attempt& attempt, const ClientError& error) {
    record_error(error, attempt.node);
    if (auto back = redirect_.abort_move(attempt.node)) dialer_.try_next(std::move(*back));
}

void Session::link_failed(LinkNumber link, const ClientError& error, Instant now, Actions& actions) {
    record_failure(*dialer_.find(link), error);
    if (link == dialer_.link()) leave_link();
    dialer_.failed(link, now, actions);
    dial(now, actions);
}

/// Closes a healthy link and connects to `address`.
void Session::reconnect(const std::string& address, Instant now, Actions& actions) {
    dialer_.close_all(actions);
    dialer_.turn_to(address);
    leave_link();
    dial(now, actions);
}

/// Reconnects to the holder if a redirect is due, a message is waiting, and nothing is in flight. Returns true if it
/// reconnected.
bool Session::redirect_to_holder(Instant now, Actions& actions) {
    if (unsettled_messages_ == 0 || !redirect_.target() || has_numbered()) return false;
    redirect_.begin_move(node(), now);
    reconnect(*redirect_.target(), now, actions);
    return true;
}

bool Session::awaits_answer() const {
    if (state_ == LinkState::pushing) return next_ > 0 || !keyed_in_flight_.empty();
    return state_ == LinkState::greeting || state_ == LinkState::leaving;
}

void Session::expect_answer(Instant now) {
    waiting_since_ = now;
    probe_deadline_ = now + probe_interval(now);
    probed_at_.reset();
}

void Session::greet(Instant now, Actions& actions) {
    state_ = LinkState::greeting;
    defers_hello_ = false;
    ++hellos_in_row_;
    expect_answer(now);
    expect_progress(now);
    const HelloRequest hello{options_.client_id,      instance_, sent_,
                             session_epoch_to_name(), cursor_,   options_.ephemeral};
    actions.emplace_back(SendFrame{link(), comparison_ ? *comparison_ : Blob::of(encode(hello))});
}

void Session::send_next(Actions& actions) {
    auto& entry = backlog_[next_++];
    if (!entry.numbered()) {
        entry.first = assigned_.next();
        assigned_ = entry.last();
        sent_ = std::max(sent_, assigned_);
    }
    actions.emplace_back(SendFrame{link(), entry.batch.frame(instance_, entry.first)});
    in_flight_bytes_ += entry.batch.frame_bytes();
}

void Session::send_pending(Instant now, Actions& actions) {
    if (state_ != LinkState::pushing || redirect_to_holder(now, actions)) return;
    const bool needs_hello = defers_hello_ || (options_.ephemeral && now >= confirmed_at_ + confirm_after);
    if (needs_hello && unsettled_messages_ > 0 && !has_numbered()) return greet(now, actions);
    // Restart the progress timeout only if all sent messages have been acked, because resending does not count as
    // progress.
    if (!has_numbered() && !has_sent_keyed()) expect_progress(now);
    if (!awaits_answer()) expect_answer(now);
    // The kind of push that has waited longer goes first, or a rate limit would starve the other.
    if (!keyed_.empty() && !backlog_.empty() && keyed_.begin()->first < backlog_.front().ordinal) send_keyed(actions);
    while (true) {
        // Send the open batch immediately if nothing is in flight. Otherwise, wait until it is full or an ack arrives.
        // This gives single messages low latency, and produces large batches under load.
        if (backlog_.empty() && !regrouping_.holds(now) && !open_.empty()) seal_open();
        if (next_ == backlog_.size() || !may_send(backlog_[next_])) break;
        const auto& entry = backlog_[next_];
        const auto too_large = why_too_large(entry.batch, node_limits_);
        if (!too_large) {
            send_next(actions);
        } else if (entry.batch.count() > 1) {
            split(next_, entry.batch.count() / 2);
        } else if (claim_ && !entry.sent_before) {
            end({Code::too_large, *too_large}, actions);
            return;
        } else if (!entry.sent_before) {
            refuse_entry(next_, {Code::too_large, *too_large}, actions);
        } else {
            retry_elsewhere({Code::too_large, *too_large}, now, actions);
            return;
        }
    }
    send_keyed(actions);
    leave_if_asked(now, actions);
}

void Session::leave_if_asked(Instant now, Actions& actions) {
    if (!leave_requested_ || unsettled_messages_ > 0) return;
    state_ = LinkState::leaving;
    expect_answer(now);
    expect_progress(now);
    actions.emplace_back(SendFrame{link(), Blob::of(encode(ByeRequest{options_.client_id, instance_}))});
}

}  // namespace anel::client
