#include "client/src/session/asker.hpp"

#include <algorithm>
#include <format>

#include "common/base/try.hpp"

namespace anel::client {
namespace {

/// A feed that is silent for this long counts as unreachable, although its link stays open.
constexpr std::chrono::milliseconds unreachable_after = 3 * feed_heartbeat;
constexpr unsigned empty_answers_max = 5;  ///< each empty batch takes one heartbeat interval to arrive

/// Returns true if the response matches the request's type, and any messages in it continue from the requested position
/// without a gap.
bool fits(const FeedAnswer& answer, const FeedRequest& request) {
    if (std::holds_alternative<CommitCursor>(request) != std::holds_alternative<CommittedCursor>(answer)) return false;
    const auto* read = std::get_if<FeedRead>(&request);
    const auto* batch = std::get_if<ReadBatch>(&answer);
    if (read == nullptr || batch == nullptr) return read == nullptr && batch == nullptr;
    if (read->cursor.ledger != LedgerId{} && read->cursor.ledger != batch->next.ledger) return false;
    Sequence last = read->cursor.sequence;
    for (const auto& round : batch->rounds) {
        if (round.first != last.next()) return false;
        last = round.last();
    }
    return last == batch->next.sequence;
}

ReadResult<FeedAnswer> decode(BytesView frame, const FeedRequest& request) {
    auto answer = ANEL_TRY(decode_feed_answer(frame));
    if (auto* error = std::get_if<ReadError>(&answer)) return std::unexpected{std::move(*error)};
    if (!fits(answer, request)) return read_failure(ReadFault::unreadable, "the response does not match the request");
    return answer;
}

}  // namespace

Instant Asker::tick(const FeedRequest& request, Instant now) {
    if (dialer_.link() != 0 && !asked_) {
        send(dialer_.link(), request, now);
        asked_ = request;
        asked_at_ = now;
    }
    auto due = asked_ ? deadline_(dialer_.link(), asked_at_, timeout_.get()) : now;
    is_dialing_ = due <= now;
    expire(now);
    if (is_dialing_) {
        dial(now);
        due = dialer_.due();
    }
    for (const auto& entry : awaited_) due = std::min(due, unreachable_at(entry.first));
    return due;
}

/// A feed counts as unreachable if the dialer gives up the only link on which we were waiting for it.
void Asker::dial(Instant now) {
    std::set<std::string> given_up;
    for (const auto& entry : awaited_) given_up.insert(entry.second.feed);
    dialer_.dial(now, actions_);
    forget_closed_links();
    for (const auto& entry : awaited_) given_up.erase(entry.second.feed);
    for (const auto& feed : given_up) record_failure(feed, {ReadFault::unreachable, "no response"});
}

void Asker::expire(Instant now) {
    for (auto next = awaited_.begin(); next != awaited_.end();) {
        const auto entry = next++;
        if (now < unreachable_at(entry->first)) continue;
        record_failure(entry->second.feed, {ReadFault::unreachable, "no response"});
        // The dialer may reuse an attempt in the next pass.
        if (is_dialing_ && entry->first != dialer_.link()) entry->second.since = now;
        else awaited_.erase(entry);
    }
}

/// For the chosen link, this gives a new one time to show that the feed is alive, and only the request is slow.
Instant Asker::unreachable_at(LinkNumber link) const {
    const Duration allowed = link == dialer_.link() ? timeout_.get() + feed_heartbeat : unreachable_after;
    return deadline_(link, awaited_.at(link).since, allowed);
}

void Asker::take_event(LinkNumber link, const Input& event, Instant now) {
    // Test new links with the cheapest request. The real one might return a lot of data or register a named reader.
    if (std::holds_alternative<LookedUp>(event)) send(link, Search{}, now);
    if (std::holds_alternative<Accepted>(event)) dialer_.find(link)->is_accepted = true;
    if (const auto* gone = std::get_if<Disconnected>(&event)) {
        record_failure(dialer_.find(link)->node, {ReadFault::unreachable, gone->why});
        leave(link, now);
    }
}

std::optional<FeedAnswer> Asker::take_frame(LinkNumber link, BytesView frame, Instant now) {
    const bool is_new = link != dialer_.link();
    if (is_new && !is_dialing_) {
        leave(link, now);
        return std::nullopt;
    }
    dialer_.choose(link, actions_);
    forget_closed_links();
    is_dialing_ = false;
    awaited_.erase(link);
    const auto request = std::exchange(asked_, std::nullopt);
    if (is_new) empty_answers_ = 0;
    if (is_new && request) timeout_.grow();  // the old link may just have been slow
    if (is_new || !request) return std::nullopt;

    timeout_.answered_in(now - asked_at_);
    auto answer = decode(frame, *request);
    if (!answer) {
        record_failure(dialer_.find(link)->node, answer.error());
        leave(link, now);
        return std::nullopt;
    }
    failed_.clear();
    refusal_.reset();
    dialer_.reset_backoff();
    dialer_.close_others(actions_);
    forget_closed_links();
    if (stands_still(*request, *answer) && feeds().size() > 1) leave(link, now);
    return std::move(*answer);
}

/// Returns true if the node is behind or has had nothing new for a while. It may be partitioned from the others.
bool Asker::stands_still(const FeedRequest& request, const FeedAnswer& answer) {
    const auto is_stuck = [&](const Cursor& cursor, const auto& reply) {
        empty_answers_ = reply.next.sequence == cursor.sequence ? empty_answers_ + 1 : 0;
        return reply.end < cursor.sequence || empty_answers_ >= empty_answers_max;
    };
    if (const auto* batch = std::get_if<ReadBatch>(&answer))
        return is_stuck(std::get<FeedRead>(request).cursor, *batch);
    const auto* search = std::get_if<FeedSearch>(&request);
    const auto* matches = std::get_if<Matches>(&answer);
    return search != nullptr && search->follows && matches != nullptr && is_stuck(search->cursor, *matches);
}

std::optional<ReadError> Asker::take_error() {
    if (!std::ranges::all_of(feeds(), [&](const auto& feed) { return failed_.contains(feed); })) return std::nullopt;
    failed_.clear();
    if (!refusal_) return ReadError{ReadFault::unreachable, "no node is responding; last error: " + last_failure_};
    disconnect();  // the caller's next request should not be delayed by backoff
    dialer_.reset_backoff();
    return std::exchange(refusal_, std::nullopt);
}

void Asker::cancel_other_than(const FeedRequest& request) {
    if (asked_ && asked_ != request) disconnect();
}

bool Asker::keep_first_feed() {
    const auto first = feeds().front();
    const bool is_current = dialer_.node() == first;
    dialer_.turn_to(first);
    dialer_.set_nodes({first});
    if (!is_current) disconnect();
    return is_current;
}

void Asker::send(LinkNumber link, const FeedRequest& request, Instant now) {
    actions_.emplace_back(SendFrame{link, Blob::of(encode(request))});
    awaited_[link] = {dialer_.find(link)->node, now};
}

void Asker::record_failure(const std::string& feed, const ReadError& error) {
    failed_.insert(feed);
    last_failure_ = std::format("{}: {}", feed, error.text);
    // A feed of another ring knows nothing about our cursor.
    const bool is_foreign = refusal_ && refusal_->fault == ReadFault::other_ledger && refusal_->resume == Sequence{};
    if ((!refusal_ || is_foreign) && is_final(error.fault)) refusal_ = error;
}

void Asker::leave(LinkNumber link, Instant now) {
    dialer_.failed(link, now, actions_);
    forget_closed_links();
}

void Asker::disconnect() {
    dialer_.close_all(actions_);
    forget_closed_links();
}

void Asker::forget_closed_links() {
    std::erase_if(awaited_, [&](const auto& entry) { return dialer_.find(entry.first) == nullptr; });
    if (dialer_.link() != 0) return;
    asked_.reset();
    is_dialing_ = true;
}

}  // namespace anel::client
