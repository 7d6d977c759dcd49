#include "client/session/session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/assert.hpp"

namespace anel::client {

Session::Session(Options options, std::function<Instance()> fresh_instance, const KeptOutbox& kept)
    : options_{std::move(options)},
      fresh_instance_{std::move(fresh_instance)},
      nodes_{options_.nodes},
      node_{options_.first_node % nodes_.size()},
      open_{options_.client_id} {
    ANEL_ASSERT(!nodes_.empty());
    ANEL_ASSERT(options_.batch_messages > 0);
    ANEL_ASSERT(options_.batch_messages <= limits::batch_messages_max);
    ANEL_ASSERT(kept.sent <= kept.messages.size());
    node_limits_.message_bytes = options_.message_bytes;  // until a welcome tells the limit of the node
    std::size_t taken = 0;
    for (const auto& [timestamp, payload] : kept.messages) {
        add(timestamp, payload);
        if (++taken == kept.sent && !open_.empty()) seal_open();
    }
    if (kept.sent == 0) {
        instance_ = fresh_instance_();
        return;
    }
    instance_ = kept.instance;
    numbering_ = Numbering::earlier;
    birth_ = kept.birth;
    acked_ = assigned_ = kept.acked;
    for (auto& entry : outbox_) {
        if (entry.ordinal.value > kept.sent) break;
        entry.first = assigned_.next();
        entry.sent_before = true;
        assigned_ = entry.last();
    }
    sent_ = assigned_;
}

// --- the outbox ----------------------------------------------------------------------------------

bool Session::has_room() const {
    return unsettled_messages_ < options_.window_messages && unsettled_bytes_ < options_.window_bytes;
}

std::optional<Refused> Session::refusal(std::string_view payload) const {
    // The size is checked before the message gets a number. So a message that is refused leaves no gap.
    if (!fits(payload)) {
        return Refused{"too_large",
                       fmt::format("a message of {} bytes, {} are allowed", payload.size(), message_bytes())};
    }
    if (state_ == LinkState::ended) return ended_because_;
    if (leave_requested_) return Refused{"closed", "the client was closed"};
    if (!has_room()) return Refused{"would_block", "the window is full"};
    return std::nullopt;
}

Ordinal Session::add(Timestamp timestamp, std::string_view payload) {
    const auto growth = Batch::bytes_for(payload.size());
    const auto batch_bytes = std::min(options_.batch_bytes, node_limits_.batch_bytes);
    if (!open_.empty() && open_.frame_bytes() + growth > batch_bytes) seal_open();
    const auto before = open_.messages_bytes();
    open_.append(timestamp, payload);
    ++last_ordinal_.value;
    ++unsettled_messages_;
    unsettled_bytes_ += open_.messages_bytes() - before;
    if (open_.count() >= options_.batch_messages) seal_open();
    return last_ordinal_;
}

/// Closes the open batch and begins a new one.
void Session::seal_open() {
    const auto expected = open_.count() >= options_.batch_messages ? open_.messages_bytes() : 0;
    outbox_.push_back({open_ordinal_, ClientSequence{0}, std::move(open_)});
    open_ordinal_ = last_ordinal_.next();
    open_ = Batch{options_.client_id, expected};
}

/// Tells the outcome of a batch. Batches that follow each other with the same outcome are told as one run.
void Session::settle(const Entry& entry, Outcome outcome, Actions& actions) {
    const auto count = entry.batch.count();
    ANEL_ASSERT(unsettled_messages_ >= count);
    ANEL_ASSERT(unsettled_bytes_ >= entry.batch.messages_bytes());
    unsettled_messages_ -= count;
    unsettled_bytes_ -= entry.batch.messages_bytes();
    const Ordinal last{entry.ordinal.value + count - 1};
    auto* run = actions.empty() ? nullptr : std::get_if<Settled>(&actions.back());
    if (run && run->last.next() == entry.ordinal && run->outcome == outcome) {
        run->last = last;
    } else {
        actions.emplace_back(Settled{entry.ordinal, last, std::move(outcome)});
    }
}

void Session::settle_acked(ClientSequence last, Sequence sequence, Round round, Actions& actions) {
    if (last <= acked_) return;
    cut_before(last.next());
    while (!outbox_.empty() && outbox_.front().first.value != 0 && outbox_.front().last() <= last) {
        const auto& entry = outbox_.front();
        settle(entry, Durable{sequence, round}, actions);
        if (skipped_ > 0) --skipped_;
        else if (next_ > 0) in_flight_bytes_ -= entry.batch.frame_bytes();
        if (next_ > 0) --next_;
        outbox_.pop_front();
    }
    acked_ = last;
    actions.emplace_back(ForgetKept{acked_});
}

/// The batch that has this client sequence.
std::optional<std::size_t> Session::find(ClientSequence sequence) const {
    if (sequence.value == 0 || sequence <= acked_ || sequence > assigned_) return std::nullopt;
    // Numbered entries come first and in order (invariant 1).
    const auto above = std::partition_point(outbox_.begin(), outbox_.end(), [&](const Entry& entry) {
        return entry.first.value != 0 && entry.last() < sequence;
    });
    ANEL_ASSERT(above != outbox_.end());
    ANEL_ASSERT(above->first.value != 0 && above->first <= sequence);
    return static_cast<std::size_t>(above - outbox_.begin());
}

/// Cuts a batch, so that this client sequence is the first of one. Does nothing if it is not in the outbox.
void Session::cut_before(ClientSequence sequence) {
    const auto index = find(sequence);
    if (!index || outbox_[*index].first == sequence) return;
    auto& entry = outbox_[*index];
    const auto count = static_cast<std::uint32_t>(sequence.value - entry.first.value);
    Entry tail{Ordinal{entry.ordinal.value + count}, sequence, entry.batch.split_behind(count), entry.sent_before};
    outbox_.insert(outbox_.begin() + static_cast<std::ptrdiff_t>(*index) + 1, std::move(tail));
    if (*index < next_) ++next_;
    if (*index < skipped_) ++skipped_;
    recount_in_flight();
}

void Session::recount_in_flight() {
    in_flight_bytes_ = 0;
    for (auto index = skipped_; index < next_; ++index) in_flight_bytes_ += outbox_[index].batch.frame_bytes();
}

/// Makes the batch that begins with this client sequence the next to be sent. If the outbox has it not, because it is
/// above all that was sent, what was never sent goes next.
void Session::resend_from(ClientSequence sequence) {
    cut_before(sequence);
    if (const auto index = find(sequence)) {
        next_ = *index;
    } else {
        const auto unsent = std::partition_point(outbox_.begin(), outbox_.end(),
                                                 [](const Entry& entry) { return entry.first.value != 0; });
        next_ = static_cast<std::size_t>(unsent - outbox_.begin());
    }
    skipped_ = std::min(skipped_, next_);
    recount_in_flight();
}

/// Makes this batch and all after it as if they had never been sent.
void Session::take_numbers_back(std::size_t index) {
    assigned_ = index == 0 ? acked_ : outbox_[index - 1].last();
    for (auto later = index; later < outbox_.size(); ++later) {
        outbox_[later].first = {0};
        outbox_[later].sent_before = false;
    }
    next_ = std::min(next_, index);
    skipped_ = std::min(skipped_, next_);
    recount_in_flight();
}

/// Removes a message that was refused for good. No other node has seen its number or a higher one (`sent_before` is
/// false), so the messages after it can go out again, with new numbers. They get those under another instance, because
/// in a copy of the outbox the same numbers may have other messages.
///
/// For example, messages 5, 6 and 7 were sent, and the node refuses 6 because it is too large. When 5 is acked, the
/// client becomes a new instance and takes its own session over, which stands at 5. The last message goes out again as
/// its number 6.
void Session::refuse_entry(std::size_t index, const Reject& reject, Actions& actions) {
    ANEL_ASSERT(outbox_[index].batch.count() == 1);
    ANEL_ASSERT(!outbox_[index].sent_before);
    if (outbox_[index].first.value != 0) numbering_ = Numbering::closed;
    take_numbers_back(index);
    actions.emplace_back(ReplaceKept{});  // first, or a restart could send what the user knows as refused
    settle(outbox_[index], Refused{std::string{name_of(reject.code)}, reject.text}, actions);
    outbox_.erase(outbox_.begin() + static_cast<std::ptrdiff_t>(index));
}

/// What became of the messages that have numbers cannot be found out any more.
void Session::settle_unknown(const std::string& why, Actions& actions) {
    if (!has_numbered()) return;
    if (options_.outbox_file) {
        SetAside aside;
        for (auto& entry : outbox_) {
            if (entry.first.value == 0) break;
            entry.batch.for_each([&](Timestamp, std::string_view payload) { aside.payloads.emplace_back(payload); });
        }
        actions.emplace_back(std::move(aside));
    }
    for (; has_numbered(); outbox_.pop_front()) settle(outbox_.front(), Unknown{why}, actions);
    next_ = 0;
    skipped_ = 0;
    in_flight_bytes_ = 0;
    acked_ = assigned_;
    actions.emplace_back(ForgetKept{acked_});
}

void Session::settle_all(const std::string& why, const Refused& unsent, Actions& actions) {
    if (!open_.empty()) seal_open();
    for (const auto& entry : outbox_) {
        if (options_.outbox_file) settle(entry, Unknown{why, true}, actions);
        else if (entry.first.value != 0) settle(entry, Unknown{why}, actions);
        else settle(entry, unsent, actions);
    }
    outbox_.clear();
    next_ = 0;
    skipped_ = 0;
    in_flight_bytes_ = 0;
    ANEL_ASSERT(unsettled_messages_ == 0);
    ANEL_ASSERT(unsettled_bytes_ == 0);
}

void Session::end(const std::string& why, const Refused& unsent, Actions& actions) {
    state_ = LinkState::ended;
    ended_because_ = unsent;
    trouble_ = why;
    actions.emplace_back(CloseLink{});
    settle_all(why, unsent, actions);
    actions.emplace_back(Ended{why});
}

void Session::abandon(const std::string& why, Actions& actions) {
    if (state_ == LinkState::ended) return;
    end(why, Refused{"closed", why}, actions);
}

void Session::give_up(Actions& actions) {
    if (state_ == LinkState::ended) return;
    const auto why = trouble();
    if (node_said_) end(why, Refused{*node_said_}, actions);
    else abandon("gave up: " + (why.empty() ? "no ack came in time" : why), actions);
}

/// The words of a node tell more than that other nodes could not be reached. They count until it is that node's turn
/// again.
std::string Session::trouble() const {
    if (node_said_) return fmt::format("{}: {}", node_said_->code, node_said_->text);
    return trouble_;
}

KeptOutbox Session::outbox() const {
    ANEL_ASSERT(state_ != LinkState::ended);
    KeptOutbox kept{.instance = instance_, .birth = birth_, .acked = acked_};
    const auto add = [&](Timestamp timestamp, std::string_view payload) {
        kept.messages.push_back({timestamp, std::string{payload}});
    };
    for (const auto& entry : outbox_) {
        entry.batch.for_each(add);
        if (entry.first.value != 0) kept.sent = kept.messages.size();
    }
    open_.for_each(add);
    return kept;
}

}  // namespace anel::client
