// How the session uses its link: hello, sending, timeouts, and fail-over.
#include <fmt/format.h>

#include <algorithm>

#include "client/src/session/session.hpp"
#include "common/assert.hpp"

namespace anel::client {
namespace {

constexpr std::size_t pause_doublings_max = 2;

/// Why the batch is too large for a node, or none if it fits.
///
/// The node must not be left to find that out. It disconnects a client whose frame is too large. And if it refuses the
/// messages 1 and 2, the later ones get new numbers after the first reject, so the second one may name another message.
std::optional<std::string> why_too_large(const Batch& batch, const limits::ClientLimits& node) {
    if (batch.frame_bytes() > node.batch_bytes)
        return fmt::format("the node takes frames of at most {} bytes", node.batch_bytes);
    if (batch.messages_bytes() <= node.message_bytes || batch.largest_payload() <= node.message_bytes)
        return std::nullopt;
    return fmt::format("the message has {} bytes; the limit is {}", batch.largest_payload(), node.message_bytes);
}

}  // namespace

void Session::step(const Input& input, Instant now, Actions& actions) {
    if (state_ == LinkState::ended) return;
    std::visit([&](const auto& one) { on(one, now, actions); }, input);
}

/// New messages wait for a move to the holder, because a message that is sent again may not learn its ledger sequence.
bool Session::may_send(const Entry& entry) const {
    if (!entry.numbered() && redirect_.target() && next_ > 0) return false;
    return in_flight_bytes_ == 0 || in_flight_bytes_ + entry.batch.frame_bytes() <= node_limits_.window_bytes;
}

bool Session::wants_step() const {
    if (state_ != LinkState::pushing) return false;
    if (next_ < backlog_.size()) return may_send(backlog_[next_]);
    return next_ == 0 && !open_.empty();
}

bool Session::sends_alone() const {
    if (redirect_.target()) return false;
    return state_ == LinkState::pushing && backlog_.empty() && !open_.empty() && !why_too_large(open_, node_limits_) &&
           !leave_requested_;
}

std::optional<Instant> Session::next_wakeup() const {
    switch (state_) {
        case LinkState::waiting: return pause_until_;
        case LinkState::connecting: return answer_deadline_;
        case LinkState::greeting:
        case LinkState::leaving: return std::min(probe_deadline_, answer_deadline_);
        case LinkState::paused: return std::min(pause_until_, progress_deadline_);
        case LinkState::pushing:
            if (next_ > 0) return std::min({probe_deadline_, answer_deadline_, progress_deadline_});
            return std::nullopt;
        case LinkState::ended: return std::nullopt;
    }
    return std::nullopt;
}

// --- the link ------------------------------------------------------------------------------------

void Session::open_link(Instant now, Actions& actions) {
    state_ = LinkState::connecting;
    hellos_in_row_ = 0;
    resolving_.clear();
    redirect_.start_over();
    expect_connection(now);
    timed_ = {};
    actions.emplace_back(OpenLink{nodes_[node_]});
}

void Session::close_link(Actions& actions) {
    actions.emplace_back(CloseLink{});
    for (auto& entry : backlog_) {
        if (!entry.numbered()) break;
        entry.sent_before = true;
    }
    send_next_from(0);
}

/// A node's refusal says more than a failure to reach the other nodes, so it stays until it is that node's turn again.
void Session::record_error(const ClientError& error) {
    const bool has_refusal = last_error_ && last_error_->code != Code::unreachable;
    if (error.code == Code::unreachable && has_refusal && failures_in_row_ < last_error_at_ + nodes_.size()) return;
    last_error_ = {error.code, fmt::format("{} (at {})", error.text, node())};
    last_error_at_ = failures_in_row_;
}

/// Moves to the next node. Until every node has been tried, that happens at once. After that each attempt follows a
/// pause, which grows. A client that could not reach the holder returns to the node that it came from.
///
/// For example, with three nodes and the default times: nodes 0, 1 and 2 are tried one after the other. In the second
/// lap there are 100 ms before each attempt, in the third 200 ms, and 400 ms from the fourth on.
void Session::fail_over(const ClientError& error, Instant now, Actions& actions) {
    record_error(error);
    if (state_ == LinkState::connecting) connect_timeout_.failed();
    close_link(actions);
    if (const auto back = redirect_.abort_move(node()); !back || !go_to(*back)) node_ = (node_ + 1) % nodes_.size();
    ++failures_in_row_;
    state_ = LinkState::waiting;
    pause_until_ = now;
    const auto laps = failures_in_row_ / nodes_.size();
    if (laps > 0) pause_until_ += options_.timing.retry_pause() * (1 << std::min(laps - 1, pause_doublings_max));
    if (pause_until_ <= now) open_link(now, actions);
}

/// Makes this the node of the next link. @return false if it is not among the nodes any more.
bool Session::go_to(const std::string& address) {
    const auto found = std::ranges::find(nodes_, address);
    if (found != nodes_.end()) node_ = static_cast<std::size_t>(found - nodes_.begin());
    return found != nodes_.end();
}

/// Opens a link to the holder if that is due, there is a message to send, and none is in flight.
/// @return whether it did.
bool Session::redirect_to_holder(Instant now, Actions& actions) {
    if (unsettled_messages_ == 0) return false;
    redirect_.on_busy(now);
    if (!redirect_.target() || has_numbered()) return false;
    redirect_.begin_move(node(), now);
    const bool is_known = go_to(*redirect_.target());
    ANEL_ASSERT(is_known);
    close_link(actions);
    open_link(now, actions);
    return true;
}

bool Session::awaits_answer() const {
    return state_ == LinkState::greeting || state_ == LinkState::leaving || (state_ == LinkState::pushing && next_ > 0);
}

void Session::expect_connection(Instant now) {
    connecting_since_ = now;
    answer_deadline_ = now + connect_timeout_.get(nodes_.size(), failures_in_row_ / nodes_.size());
}

void Session::expect_answer(Instant now) {
    answer_deadline_ = now + ack_times_.timing().answer_timeout;
    expect_sign_of_life(now);
}

void Session::expect_sign_of_life(Instant now) {
    probe_deadline_ = now + ack_times_.timing().probe_after();
    is_probing_ = false;
}

/// The answer is overdue. The probe is `nodes`, which a node answers without the ring.
void Session::probe_or_leave(Instant now, Actions& actions) {
    if (is_probing_ || now >= answer_deadline_) {
        ack_times_.timed_out();
        fail_over({Code::unreachable, "no answer in time"}, now, actions);
        return;
    }
    probe_deadline_ = now + ack_times_.timing().probe_timeout();
    is_probing_ = true;
    actions.emplace_back(SendFrame{Blob::of(encode(NodesRequest{}))});
}

void Session::greet(Instant now, Actions& actions) {
    state_ = LinkState::greeting;
    ++hellos_in_row_;
    expect_answer(now);
    const HelloRequest hello{options_.client_id, instance_, sent_, session_epoch_to_name(), cursor_};
    actions.emplace_back(SendFrame{Blob::of(encode(hello))});
}

void Session::send_next(Actions& actions) {
    auto& entry = backlog_[next_++];
    if (!entry.numbered()) {
        entry.first = assigned_.next();
        assigned_ = entry.last();
        sent_ = std::max(sent_, assigned_);
    }
    actions.emplace_back(SendFrame{entry.batch.frame(instance_, entry.first)});
    in_flight_bytes_ += entry.batch.frame_bytes();
}

void Session::send_pending(Instant now, Actions& actions) {
    if (state_ != LinkState::pushing || redirect_to_holder(now, actions)) return;
    // Resending is not progress, so the progress timeout restarts here only if no message was sent before.
    if (!has_numbered()) expect_progress(now);
    if (next_ == 0) expect_answer(now);
    while (true) {
        // If nothing is in flight, the open batch goes at once. Otherwise it waits until it is full, or for the next
        // ack. So a lone message is not delayed, and under load batches are large.
        if (backlog_.empty() && !open_.empty()) seal_open();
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
    if (timed_.value == 0 && next_ > 0 && assigned_ > resent_) {
        timed_ = assigned_;
        timed_since_ = now;
    }
    leave_if_asked(now, actions);
}

void Session::leave_if_asked(Instant now, Actions& actions) {
    if (!leave_requested_ || unsettled_messages_ > 0) return;
    state_ = LinkState::leaving;
    expect_answer(now);
    actions.emplace_back(SendFrame{Blob::of(encode(ByeRequest{options_.client_id, instance_}))});
}

void Session::on(const LookingUp& input, Instant, Actions&) { resolving_ = input.name; }

/// The look-up may have taken most of the time, so the connect timeout starts again.
void Session::on(const LookedUp&, Instant now, Actions&) {
    if (state_ != LinkState::connecting) return;
    resolving_.clear();
    expect_connection(now);
}

void Session::on(const Connected&, Instant now, Actions& actions) {
    if (state_ != LinkState::connecting) return;
    const auto took = std::min(now, answer_deadline_) - connecting_since_;  // if it was more, this process was paused
    connect_timeout_.connected(took);
    ack_times_.connected(took);
    actions.emplace_back(SendFrame{Blob::of(encode(NodesRequest{}))});  // it is answered before the hello
    greet(now, actions);
}

void Session::on(const Disconnected& input, Instant now, Actions& actions) {
    if (state_ == LinkState::waiting) return;
    if (input.code == Code::unsupported) forget_suspected_loss();  // like any other refusal that is not final
    fail_over({input.code, input.why}, now, actions);
}

void Session::on(const LeaveRequested&, Instant now, Actions& actions) {
    leave_requested_ = true;
    send_pending(now, actions);
}

void Session::on(const Ticked&, Instant now, Actions& actions) {
    if (awaits_answer() && now >= std::min(probe_deadline_, answer_deadline_)) return probe_or_leave(now, actions);
    switch (state_) {
        case LinkState::waiting:
            if (now >= pause_until_) open_link(now, actions);
            return;
        case LinkState::connecting:
            if (now < answer_deadline_) return;
            if (resolving_.empty()) fail_over({Code::unreachable, "no connection in time"}, now, actions);
            else
                fail_over({Code::unreachable, fmt::format("the name '{}' was not resolved in time", resolving_)}, now,
                          actions);
            return;
        case LinkState::paused:
            if (now >= progress_deadline_) {
                fail_over({Code::unreachable, "busy for too long"}, now, actions);
            } else if (now >= pause_until_) {
                state_ = LinkState::pushing;
                expect_answer(now);
                send_pending(now, actions);
            }
            return;
        case LinkState::pushing:
            if (next_ > 0 && now >= progress_deadline_) fail_over({Code::unreachable, "no ack in time"}, now, actions);
            else send_pending(now, actions);
            return;
        case LinkState::greeting:
        case LinkState::leaving:
        case LinkState::ended: return;
    }
}

}  // namespace anel::client
