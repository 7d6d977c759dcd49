#include "client/session/session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/assert.hpp"

namespace anel::client {
namespace {

/// Reports the outcome of `count` messages. If they continue the run that was reported last, that one grows.
void report(Ordinal first, std::uint64_t count, Outcome outcome, Actions& actions) {
    const Ordinal last{first.value + count - 1};
    auto* run = actions.empty() ? nullptr : std::get_if<Settled>(&actions.back());
    if (run && run->last.next() == first && run->outcome == outcome) {
        run->last = last;
    } else {
        actions.emplace_back(Settled{first, last, std::move(outcome)});
    }
}

/// The same for durable messages whose sequences are known, of which one step has those of one ack only.
void report(Ordinal first, SequenceRun known, Round round, Actions& actions) {
    auto* run = actions.empty() ? nullptr : std::get_if<Settled>(&actions.back());
    if (run == nullptr || run->sequences.empty() || run->last.next() != first) {
        run = &std::get<Settled>(actions.emplace_back(Settled{first, first, Durable{known.first, round}}));
    }
    for (auto one = known.first; one < known.end(); one = one.next()) run->sequences.push_back(one);
    run->last = {first.value + known.count - 1};
}

}  // namespace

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
    node_limits_.message_bytes = options_.message_bytes;  // until a welcome reports the limit of the node
    if (!options_.new_ring) {
        place_ = kept.place;
        former_ledgers_ = kept.former_ledgers;
    }
    ledger_ = place_.ledger;
    std::size_t taken = 0;
    for (const auto& [timestamp, payload] : kept.messages) {
        add(timestamp, payload);
        if (++taken == kept.sent && !open_.empty()) seal_open();
    }
    if (kept.sent == 0) {
        if (options_.pinned) pin(*options_.pinned);
        else instance_ = fresh_instance_();
        return;
    }
    instance_ = kept.instance;
    numbering_ = Numbering::inherited;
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
                       fmt::format("the message has {} bytes; the limit is {}", payload.size(), message_bytes())};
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
    const Ordinal first{last_ordinal_.value - open_.count() + 1};
    outbox_.push_back({first, ClientSequence{0}, std::move(open_)});
    open_ = Batch{options_.client_id, expected};
}

void Session::count_as_settled(const Entry& entry) {
    ANEL_ASSERT(unsettled_messages_ >= entry.batch.count());
    ANEL_ASSERT(unsettled_bytes_ >= entry.batch.messages_bytes());
    unsettled_messages_ -= entry.batch.count();
    unsettled_bytes_ -= entry.batch.messages_bytes();
}

/// Reports the outcome of a batch that is not durable.
void Session::settle(const Entry& entry, Outcome outcome, Actions& actions) {
    count_as_settled(entry);
    report(entry.ordinal, entry.batch.count(), std::move(outcome), actions);
}

/// Reports a batch as durable, with the ledger sequences that are known.
void Session::settle_durable(const Entry& entry, RunReader& sequences, Round round, Actions& actions) {
    count_as_settled(entry);
    for (std::uint64_t done = 0; done < entry.batch.count();) {
        const auto run = sequences.from({entry.first.value + done});
        const auto count = std::min(run.count, entry.batch.count() - done);
        const Ordinal first{entry.ordinal.value + done};
        if (run.first.value == 0) report(first, count, Durable{std::nullopt, round}, actions);
        else report(first, {run.first, count}, round, actions);
        done += count;
    }
}

/// @param last  below `ack.last` if the outbox is an old copy, whose session has written more since
void Session::settle_acked(ClientSequence last, const Ack& ack, Actions& actions) {
    if (last <= acked_) return;
    const SequenceRun only_last{ack.sequence, 1};
    RunReader sequences{ack.runs.empty() ? std::span{&only_last, 1} : std::span{ack.runs}, ack.last};
    cut_before(last.next());
    while (has_numbered() && outbox_.front().last() <= last) {
        const auto& entry = outbox_.front();
        settle_durable(entry, sequences, ack.round, actions);
        if (skipped_ > 0) --skipped_;
        else if (next_ > 0) in_flight_bytes_ -= entry.batch.frame_bytes();
        if (next_ > 0) --next_;
        outbox_.pop_front();
    }
    acked_ = last;
    place_ = {ledger_, ack.sequence, ack.hash};
    actions.emplace_back(ForgetKept{acked_, place_});
}

/// The index of the batch that has this client sequence.
std::optional<std::size_t> Session::find(ClientSequence sequence) const {
    if (sequence.value == 0 || sequence <= acked_ || sequence > assigned_) return std::nullopt;
    // Numbered entries come first and in order (invariant 1).
    const auto above = std::partition_point(outbox_.begin(), outbox_.end(), [&](const Entry& entry) {
        return entry.numbered() && entry.last() < sequence;
    });
    ANEL_ASSERT(above != outbox_.end());
    ANEL_ASSERT(above->numbered() && above->first <= sequence);
    return static_cast<std::size_t>(above - outbox_.begin());
}

/// Makes two batches of the one at `index`. The first keeps `count` messages.
void Session::split(std::size_t index, std::uint32_t count) {
    auto& entry = outbox_[index];
    const ClientSequence first{entry.numbered() ? entry.first.value + count : 0};
    Entry tail{Ordinal{entry.ordinal.value + count}, first, entry.batch.split_after(count), entry.sent_before};
    outbox_.insert(outbox_.begin() + static_cast<std::ptrdiff_t>(index) + 1, std::move(tail));
    if (index < skipped_) ++skipped_;
    if (index < next_) send_next_from(next_ + 1);
}

/// Cuts a batch, so that this client sequence is the first of one. Does nothing if it is not in the outbox.
void Session::cut_before(ClientSequence sequence) {
    const auto index = find(sequence);
    if (!index || outbox_[*index].first == sequence) return;
    split(*index, static_cast<std::uint32_t>(sequence.value - outbox_[*index].first.value));
}

/// Makes the batch at `index` the next to be sent, and recounts what is in flight.
void Session::send_next_from(std::size_t index) {
    next_ = index;
    skipped_ = std::min(skipped_, next_);
    in_flight_bytes_ = 0;
    for (auto sent = skipped_; sent < next_; ++sent) in_flight_bytes_ += outbox_[sent].batch.frame_bytes();
}

/// Makes the batch that begins with this client sequence the next to be sent. If the sequence is higher than any that
/// was sent, the first unsent batch goes next.
void Session::resend_from(ClientSequence sequence) {
    cut_before(sequence);
    const auto unsent = std::ranges::partition_point(outbox_, &Entry::numbered);
    send_next_from(find(sequence).value_or(static_cast<std::size_t>(unsent - outbox_.begin())));
}

/// Marks this batch and all later ones as never sent.
void Session::take_numbers_back(std::size_t index) {
    assigned_ = index == 0 ? acked_ : outbox_[index - 1].last();
    for (auto later = index; later < outbox_.size(); ++later) {
        outbox_[later].first = {0};
        outbox_[later].sent_before = false;
    }
    send_next_from(std::min(next_, index));
}

/// Removes a message that was refused for good. No other node has seen its number or a higher one (`sent_before` is
/// false), so the messages after it can go out again, with new numbers. They get those under another instance, because
/// in a copy of the outbox the same numbers may have other messages.
///
/// For example, messages 5, 6 and 7 were sent, and the node refuses 6 because it is too large. When 5 is acked, the
/// client becomes a new instance and takes over its own session, whose last sequence is 5. The last message goes out
/// again as its number 6.
void Session::refuse_entry(std::size_t index, const Refused& refusal, Actions& actions) {
    ANEL_ASSERT(outbox_[index].batch.count() == 1);
    ANEL_ASSERT(!outbox_[index].sent_before);
    if (outbox_[index].numbered()) numbering_ = Numbering::closed;
    take_numbers_back(index);
    actions.emplace_back(ReplaceKept{});  // first, or a restart could send what the user knows as refused
    settle(outbox_[index], refusal, actions);
    outbox_.erase(outbox_.begin() + static_cast<std::ptrdiff_t>(index));
}

/// Settles all numbered messages as unknown, because their outcome can no longer be found out.
void Session::settle_unknown(const std::string& why, Actions& actions) {
    if (!has_numbered()) return;
    if (options_.outbox_file) {
        SetAside aside;
        for (auto& entry : outbox_) {
            if (!entry.numbered()) break;
            entry.batch.for_each([&](Timestamp, std::string_view payload) { aside.payloads.emplace_back(payload); });
        }
        actions.emplace_back(std::move(aside));
    }
    for (; has_numbered(); outbox_.pop_front()) settle(outbox_.front(), Unknown{why}, actions);
    send_next_from(0);
    if (options_.pinned) return;  // it ends, and its count of durable messages stays
    acked_ = assigned_;
    actions.emplace_back(ForgetKept{acked_, place_});
}

/// Ends the session, and settles all messages that are left.
void Session::end(const std::string& why, const Refused& unsent, Actions& actions) {
    state_ = LinkState::ended;
    ended_because_ = unsent;
    trouble_ = why;
    actions.emplace_back(CloseLink{});
    if (!open_.empty()) seal_open();
    for (const auto& entry : outbox_) {
        if (options_.outbox_file) settle(entry, Unknown{why, true}, actions);
        else if (entry.numbered()) settle(entry, Unknown{why}, actions);
        else settle(entry, unsent, actions);
    }
    outbox_.clear();
    send_next_from(0);
    ANEL_ASSERT(unsettled_messages_ == 0);
    ANEL_ASSERT(unsettled_bytes_ == 0);
    actions.emplace_back(Ended{why});
}

void Session::abandon(const std::string& why, Actions& actions) {
    if (state_ == LinkState::ended) return;
    end(why, Refused{"closed", why}, actions);
}

void Session::give_up(Actions& actions) {
    if (state_ == LinkState::ended) return;
    const auto why = trouble();
    if (last_refusal_) end(why, Refused{*last_refusal_}, actions);
    else abandon("gave up: " + (why.empty() ? "no ack came in time" : why), actions);
}

/// A node's refusal says more than a failure to reach the other nodes, so it is reported until it is that node's turn
/// again.
std::string Session::trouble() const { return last_refusal_ ? text_of(*last_refusal_) : trouble_; }

KeptOutbox Session::outbox() const {
    ANEL_ASSERT(state_ != LinkState::ended);
    KeptOutbox kept{.instance = instance_, .birth = birth_, .acked = acked_, .place = place_};
    kept.former_ledgers = former_ledgers_;
    const auto add = [&](Timestamp timestamp, std::string_view payload) {
        kept.messages.push_back({timestamp, std::string{payload}});
    };
    for (const auto& entry : outbox_) {
        entry.batch.for_each(add);
        if (entry.numbered()) kept.sent = kept.messages.size();
    }
    open_.for_each(add);
    return kept;
}

}  // namespace anel::client
