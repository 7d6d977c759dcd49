#include "client/src/session/session.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "client/src/node_directory.hpp"
#include "common/base/assert.hpp"

namespace anel::client {
namespace {

/// Reports the outcome of `count` messages, extending the previous Settled range if possible.
void report(Ordinal first, std::uint64_t count, Outcome outcome, Actions& actions) {
    const Ordinal last{first.value + count - 1};
    auto* run = actions.empty() ? nullptr : std::get_if<Settled>(&actions.back());
    if (run && run->last.next() == first && run->outcome == outcome) {
        run->last = last;
    } else {
        actions.emplace_back(Settled{first, last, std::move(outcome)});
    }
}

/// Reports durable messages whose sequences are known. Adjacent ranges can be merged, because all messages reported in
/// one step belong to the same ack.
void report(Ordinal first, SequenceRun known, Round round, Actions& actions) {
    auto* run = actions.empty() ? nullptr : std::get_if<Settled>(&actions.back());
    if (run == nullptr || run->sequences.empty() || run->last.next() != first) {
        run = &std::get<Settled>(actions.emplace_back(Settled{first, first, Durable{known.first, round}}));
    }
    for (auto one = known.first; one < known.end(); one = one.next()) run->sequences.push_back(one);
    run->last = {first.value + known.count - 1};
}

}  // namespace

Session::Session(Options options, std::function<Instance()> fresh_instance, const std::optional<Claim>& claim)
    : options_{std::move(options)},
      fresh_instance_{std::move(fresh_instance)},
      instance_{claim ? claim->instance : fresh_instance_()},
      dialer_{options_.nodes, options_.first_node, options_.timing, instance_.value},
      open_{options_.client_id} {
    ANEL_ASSERT(options_.batch_messages > 0);
    ANEL_ASSERT(options_.batch_messages <= limits::batch_messages_max);
    node_limits_.message_bytes = options_.message_bytes;  // assumed until a welcome reports the node's limit
    if (options_.directory) dialer_.set_directory([directory = options_.directory] { return directory->nodes(); });
    if (!claim) return;
    claim_ = claim->purpose;
    comparison_ = claim->comparison;
    options_.ephemeral = false;
    defers_hello_ = false;
    cursor_ = claim->cursor;
    ledger_ = cursor_.ledger;
    former_ledgers_ = claim->former_ledgers;
    session_epoch_ = claim->session_epoch;
    // A probe must not change the ledger. Pretend that we have already pushed a message, because a node never creates
    // or transfers a session for such a client.
    if (claim_ == Claim::Purpose::probe) sent_ = {1};
}

bool Session::has_capacity() const {
    return unsettled_messages_ < options_.window_messages && unsettled_bytes_ < options_.window_bytes;
}

std::optional<Refused> Session::refusal(std::string_view payload) const {
    // Check the size up front, so that an oversized message does not leave a gap in the sequence numbers.
    if (!fits(payload)) {
        return Refused{Code::too_large,
                       std::format("the message has {} bytes; the limit is {}", payload.size(), message_bytes())};
    }
    if (state_ == LinkState::ended && last_error_) return Refused{*last_error_};
    if (leave_requested_) return Refused{Code::closed, "the client was closed"};
    if (!has_capacity())
        return Refused{Code::would_block, "too many messages are waiting for an ack (the window is full)"};
    return std::nullopt;
}

Ordinal Session::add(Timestamp timestamp, std::string_view payload, bool is_prompt) {
    regrouping_.added(is_prompt);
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

/// Moves the batch that is being filled to the backlog, and starts a new one.
void Session::seal_open() {
    const auto expected = open_.count() >= options_.batch_messages ? open_.messages_bytes() : 0;
    const Ordinal first{last_ordinal_.value - open_.count() + 1};
    backlog_.push_back({first, ClientSequence{0}, std::move(open_)});
    open_ = Batch{options_.client_id, expected};
}

void Session::count_as_settled(const Entry& entry) {
    ANEL_ASSERT(unsettled_messages_ >= entry.batch.count());
    ANEL_ASSERT(unsettled_bytes_ >= entry.batch.messages_bytes());
    unsettled_messages_ -= entry.batch.count();
    unsettled_bytes_ -= entry.batch.messages_bytes();
}

/// Reports a batch as Refused or Unknown.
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

void Session::settle_acked(const Ack& ack, Actions& actions) {
    const auto last = ack.last;
    const SequenceRun only_last{ack.sequence, 1};
    RunReader sequences{ack.runs.empty() ? std::span{&only_last, 1} : std::span{ack.runs}, ack.last};
    cut_before(last.next());
    while (has_numbered() && backlog_.front().last() <= last) {
        const auto& entry = backlog_.front();
        settle_durable(entry, sequences, ack.round, actions);
        if (skipped_ > 0) --skipped_;
        else if (next_ > 0) in_flight_bytes_ -= entry.batch.frame_bytes();
        if (next_ > 0) --next_;
        backlog_.pop_front();
    }
    acked_ = last;
    advance_cursor(ack.sequence, ack.hash);
}

/// The ack for a repeat can name a message that is older than the cursor.
void Session::advance_cursor(Sequence sequence, std::uint64_t hash) {
    if (sequence >= cursor_.sequence) cursor_ = {ledger_, sequence, hash};
}

/// Returns the index of the batch that contains this client sequence.
std::optional<std::size_t> Session::find(ClientSequence sequence) const {
    if (sequence.value == 0 || sequence <= acked_ || sequence > assigned_) return std::nullopt;
    // A binary search works, because batches with sequence numbers come first in the backlog and are sorted.
    const auto above = std::partition_point(backlog_.begin(), backlog_.end(), [&](const Entry& entry) {
        return entry.numbered() && entry.last() < sequence;
    });
    ANEL_ASSERT(above != backlog_.end());
    ANEL_ASSERT(above->numbered() && above->first <= sequence);
    return static_cast<std::size_t>(above - backlog_.begin());
}

/// Splits the batch at `index` after `count` messages.
void Session::split(std::size_t index, std::uint32_t count) {
    auto& entry = backlog_[index];
    const ClientSequence first{entry.numbered() ? entry.first.value + count : 0};
    Entry tail{Ordinal{entry.ordinal.value + count}, first, entry.batch.split_after(count), entry.sent_before};
    backlog_.insert(backlog_.begin() + static_cast<std::ptrdiff_t>(index) + 1, std::move(tail));
    if (index < skipped_) ++skipped_;
    if (index < next_) send_next_from(next_ + 1);
}

/// Splits a batch if necessary, so that `sequence` starts a batch. Does nothing if the sequence is not in the backlog.
void Session::cut_before(ClientSequence sequence) {
    const auto index = find(sequence);
    if (!index || backlog_[*index].first == sequence) return;
    split(*index, static_cast<std::uint32_t>(sequence.value - backlog_[*index].first.value));
}

/// Makes the batch at `index` the next to be sent, and recomputes `in_flight_bytes_`.
void Session::send_next_from(std::size_t index) {
    next_ = index;
    skipped_ = std::min(skipped_, next_);
    in_flight_bytes_ = 0;
    for (auto sent = skipped_; sent < next_; ++sent) in_flight_bytes_ += backlog_[sent].batch.frame_bytes();
}

/// Makes the batch that begins with this client sequence the next to be sent. If the sequence is higher than any that
/// was sent, the first unsent batch goes next.
void Session::resend_from(ClientSequence sequence) {
    cut_before(sequence);
    const auto unsent = std::ranges::partition_point(backlog_, &Entry::numbered);
    send_next_from(find(sequence).value_or(static_cast<std::size_t>(unsent - backlog_.begin())));
}

/// Marks this batch and all later ones as never sent.
void Session::take_numbers_back(std::size_t index) {
    assigned_ = index == 0 ? acked_ : backlog_[index - 1].last();
    for (auto later = index; later < backlog_.size(); ++later) {
        backlog_[later].first = {0};
        backlog_[later].sent_before = false;
    }
    send_next_from(std::min(next_, index));
}

/// Removes a permanently rejected message. No other node has seen its number or any later one (`sent_before` is false),
/// so the following messages can safely be renumbered.
///
/// For example, if messages 5, 6 and 7 were sent and the node rejects 6, message 7 is resent as number 6.
void Session::refuse_entry(std::size_t index, const ClientError& error, Actions& actions) {
    ANEL_ASSERT(backlog_[index].batch.count() == 1);
    ANEL_ASSERT(!backlog_[index].sent_before);
    take_numbers_back(index);
    settle(backlog_[index], Refused{error}, actions);
    backlog_.erase(backlog_.begin() + static_cast<std::ptrdiff_t>(index));
}

/// Reports all sent but unacked messages as Unknown, because their outcome can no longer be determined.
void Session::settle_unknown(const ClientError& error, Actions& actions) {
    for (; has_numbered(); backlog_.pop_front()) settle(backlog_.front(), Unknown{error}, actions);
    send_next_from(0);
}

/// Ends the session and reports an outcome for every remaining message.
void Session::end(const ClientError& error, Actions& actions) {
    state_ = LinkState::ended;
    last_error_ = error;
    dialer_.close_all(actions);
    if (!open_.empty()) seal_open();
    settle_unknown(error, actions);
    for (; !backlog_.empty(); backlog_.pop_front()) settle(backlog_.front(), Refused{error}, actions);
    while (!keyed_.empty()) abandon_keyed(keyed_.begin()->first, error, actions);
    ANEL_ASSERT(unsettled_messages_ == 0);
    ANEL_ASSERT(unsettled_bytes_ == 0);
    actions.emplace_back(Ended{});
}

void Session::give_up(Actions& actions) {
    if (state_ == LinkState::ended) return;
    const auto error = last_error_.value_or(ClientError{Code::unreachable, "no ack arrived in time"});
    end(error.code == Code::unreachable ? ClientError{Code::closed, "gave up: " + error.text} : error, actions);
}

SessionState Session::snapshot() const {
    return {.welcomed = was_welcomed_,
            .session_epoch = session_epoch_,
            .durable = acked_,
            .message_bytes = message_bytes(),
            .cursor = cursor_,
            .former_ledgers = former_ledgers_,
            .ended = state_ == LinkState::ended ? last_error_ : std::nullopt,
            .ledger = ledger_,
            .welcome_sequence = welcome_sequence_,
            .compared = compared_};
}

namespace {

// Pushes with an idempotency key. Any node answers a repeat as it answered the original, so the session simply resends
// them on each new link.

/// Far below the number of unanswered pushes at which a node says `busy`.
constexpr std::size_t keyed_in_flight_max = 4096;
/// A larger push goes in a frame of its own.
constexpr std::size_t keyed_batch_bytes_max = 256 * 1024;

}  // namespace

Ordinal Session::add_keyed(const IdempotencyKey& key, const std::vector<Message>& messages, bool is_prompt) {
    if (!open_.empty()) seal_open();  // the ordinals of a batch are consecutive
    last_ordinal_ = last_ordinal_.next();
    auto& keyed = keyed_[last_ordinal_];
    keyed.frame = Blob::of(encode_keyed_push(options_.client_id, last_ordinal_.value, key, messages));
    for (const auto& message : messages)
        keyed.largest_payload = std::max(keyed.largest_payload, message.payload.size());
    regrouping_.added(is_prompt);
    ++unsettled_messages_;
    unsettled_bytes_ += keyed.frame.size();
    return last_ordinal_;
}

/// Like other messages, they go out at once if none is in flight. Otherwise, they wait for an ack or a full batch.
std::size_t Session::keyed_to_send() const {
    const std::size_t in_flight = keyed_in_flight_.size();
    const std::size_t allowed = std::min({keyed_.size(), keyed_in_flight_max, slow_start_.frames_max()});
    const std::size_t count = allowed - std::min(allowed, in_flight);
    return count >= node_limits_.keyed_batch_pushes || (in_flight == 0 && !regrouping_.due()) ? count : 0;
}

std::optional<ClientError> Session::why_keyed_too_large(const Keyed& keyed) const {
    const auto too_large = [](const char* what, std::size_t bytes, std::size_t limit) {
        return ClientError{Code::too_large, std::format("{} has {} bytes; the limit is {}", what, bytes, limit)};
    };
    if (keyed.largest_payload > node_limits_.message_bytes)
        return too_large("a message", keyed.largest_payload, node_limits_.message_bytes);
    if (keyed.frame.size() > node_limits_.keyed_batch_bytes())
        return too_large("the batch", keyed.frame.size(), node_limits_.keyed_batch_bytes());
    return std::nullopt;
}

void Session::send_keyed(Actions& actions) {
    std::vector<Blob> batch;
    std::size_t bytes = 0;
    const auto send_batch = [&] {
        if (batch.empty()) return;
        actions.emplace_back(SendFrame{
            link(), batch.size() == 1 ? batch.front() : Blob::of(encode_keyed_batch(options_.client_id, batch))});
        batch.clear();
        bytes = 0;
    };
    auto next = keyed_.begin();
    for (auto left = keyed_to_send(); left > 0 && next != keyed_.end();) {
        auto& [ordinal, keyed] = *next++;
        if (keyed_in_flight_.contains(ordinal)) continue;
        if (const auto error = why_keyed_too_large(keyed)) {
            abandon_keyed(ordinal, *error, actions);
            continue;
        }
        if (batch.size() == node_limits_.keyed_batch_pushes || bytes + keyed.frame.size() > keyed_batch_bytes_max)
            send_batch();
        batch.push_back(keyed.frame);
        bytes += keyed.frame.size();
        keyed.was_sent = true;
        keyed_in_flight_.insert(keyed_in_flight_.end(), ordinal);
        --left;
    }
    send_batch();
}

void Session::settle_keyed(Settled settled, Actions& actions) {
    --unsettled_messages_;
    unsettled_bytes_ -= keyed_.at(settled.first).frame.size();
    keyed_.erase(settled.first);
    keyed_in_flight_.erase(settled.first);
    actions.emplace_back(std::move(settled));
}

void Session::abandon_keyed(Ordinal ordinal, const ClientError& error, Actions& actions) {
    const bool may_be_stored = keyed_.at(ordinal).was_sent;
    settle_keyed({ordinal, ordinal, may_be_stored ? Outcome{Unknown{error}} : Outcome{Refused{error}}}, actions);
}

}  // namespace anel::client
