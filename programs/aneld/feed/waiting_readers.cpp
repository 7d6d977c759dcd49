#include "programs/aneld/feed/waiting_readers.hpp"

#include <algorithm>
#include <format>
#include <iterator>

namespace anel {

Cursor WaitingReaders::Waiting::cursor() const {
    if (const auto* read = std::get_if<FeedRead>(&request)) return read->cursor;
    if (const auto* search = std::get_if<FeedSearch>(&request)) return search->cursor;
    return {};
}

std::optional<RefusedReader> WaitingReaders::add_request(const Connection& from, const Sender& sender, BytesView frame,
                                                         Instant now, Round known) {
    auto request = decode_feed_request(frame);
    if (!request) return RefusedReader{from, {ReadFault::malformed, request.error().message()}};
    if (auto* read = std::get_if<FeedRead>(&*request)) read->bytes = std::min(read->bytes, size_for(from, now));
    std::erase_if(waiting_, [&](const Waiting& one) { return one.from == from; });
    waiting_.push_back({from, sender, *request, now + feed_heartbeat, known});
    if (waiting_.size() <= readers_max_) return std::nullopt;
    std::map<Sender, std::size_t> counts;
    std::size_t most = 0;
    for (const auto& one : waiting_) most = std::max(most, ++counts[one.sender]);
    const auto newest =
        std::find_if(waiting_.rbegin(), waiting_.rend(), [&](auto& one) { return counts[one.sender] == most; });
    RefusedReader refusal{
        std::move(newest->from),
        {ReadFault::too_many_readers,
         std::format("{} readers are already waiting here, which is the maximum: read from another node",
                     readers_max_)}};
    waiting_.erase(std::next(newest).base());
    return refusal;
}

std::uint64_t WaitingReaders::size_for(const Connection& reader, Instant now) const {
    constexpr std::chrono::milliseconds nearby_delay_max{5};
    const auto last = served_.find(reader);
    if (last == served_.end() || now > last->second.at + growth_window) return limits::feed_answer_bytes_max;
    const auto& [at, allowed, sent] = last->second;
    const auto bytes_max =
        now < at + nearby_delay_max ? limits::feed_nearby_bytes_max : limits::feed_catch_up_bytes_max;
    return std::max({limits::feed_answer_bytes_max, allowed, std::min(2 * sent, bytes_max)});
}

bool WaitingReaders::is_folder_behind(const Waiting& reader, Instant now) const {
    if (reader.known <= folder_round_ || reader.is_commit()) return false;
    return std::holds_alternative<Search>(reader.request) || now >= reader.until;
}

bool WaitingReaders::is_folder_behind(Instant now) const {
    return std::ranges::any_of(waiting_, [&](const Waiting& one) { return is_folder_behind(one, now); });
}

std::vector<RefusedReader> WaitingReaders::serve_due(Sequence end, std::uint64_t capacity, BytesOf in_flight,
                                                     Instant now, const Serve& serve,
                                                     const std::function<bool(const Connection&)>& is_congested) {
    std::vector<RefusedReader> refused;
    lacks_capacity_ = false;
    std::erase_if(served_, [&](const auto& last) { return now > last.second.at + growth_window; });
    // Large responses may use only the first eighth of the budget, so stalled readers cannot tie up much more with them.
    std::uint64_t budget = capacity;
    for (const auto& [sender, bytes] : in_flight) budget += bytes;
    const std::uint64_t reserved = budget - budget / 8;
    for (auto& one : std::exchange(waiting_, {})) {
        auto* read = std::get_if<FeedRead>(&one.request);
        const auto* search = std::get_if<FeedSearch>(&one.request);
        const std::uint64_t free_capacity =
            std::max(capacity - std::min(capacity, reserved), limits::feed_answer_bytes_max);
        if (read != nullptr) read->bytes = std::min(read->bytes, free_capacity);
        const bool is_search = search != nullptr && !search->follows;
        const std::uint64_t bytes = search != nullptr ? limits::feed_answer_bytes_max
                                    : read != nullptr ? read->bytes
                                                      : 0;
        const bool has_data = is_search || (bytes > 0 && one.cursor().sequence < end);
        const bool can_send = bytes == 0 || (has_data && bytes + in_flight[one.sender] <= capacity &&
                                             !(is_congested && is_congested(one.from)));
        one.may_search = is_search && can_send;
        if (one.is_commit() || (now < one.until && (one.may_search || is_folder_behind(one, now)))) {
            waiting_.push_back(std::move(one));
        } else if (can_send) {
            const std::uint64_t sent = serve(one);
            capacity -= std::min(capacity, sent);
            in_flight[one.sender] += sent;
            if (2 * sent > limits::feed_answer_bytes_max) served_[one.from] = {now, bytes, sent};
        } else if (now < one.until) {
            lacks_capacity_ = lacks_capacity_ || has_data;
            waiting_.push_back(std::move(one));
        } else if (has_data) {
            refused.push_back({std::move(one.from),
                               {ReadFault::too_many_readers,
                                "this node's send buffers are full because other readers are slow: read from another "
                                "node"}});
        } else {
            if (read != nullptr) read->bytes = 0;  // send an empty response as a heartbeat
            serve(one);
        }
    }
    return refused;
}

std::optional<WaitingReaders::Waiting> WaitingReaders::oldest_commit() const {
    const auto found = std::ranges::find_if(waiting_, &Waiting::is_commit);
    if (found == waiting_.end()) return std::nullopt;
    return *found;
}

std::vector<WaitingReaders::Waiting> WaitingReaders::take_equal(const Waiting& served) {
    const auto is_same = [&](const Waiting& one) { return one.repeats(served); };
    std::vector<Waiting> taken;
    std::ranges::copy_if(waiting_, std::back_inserter(taken), is_same);
    std::erase_if(waiting_, is_same);
    return taken;
}

std::optional<WaitingReaders::Waiting> WaitingReaders::next_search() {
    // The groups take turns in the order of their names, so a group gains nothing by opening more connections.
    const auto turn = [&](const Waiting& one) {
        return std::pair<bool, const Sender&>{one.sender <= searched_last_, one.sender};
    };
    const Waiting* next = nullptr;
    for (const auto& one : waiting_) {
        if (one.may_search && (next == nullptr || turn(one) < turn(*next))) next = &one;
    }
    if (next == nullptr) return std::nullopt;
    searched_last_ = next->sender;
    return *next;
}

std::optional<WaitingReaders::Waiting> WaitingReaders::take_newest_equal(const Waiting& served) {
    const auto newest =
        std::find_if(waiting_.rbegin(), waiting_.rend(), [&](auto& one) { return one.repeats(served); });
    if (newest == waiting_.rend()) return std::nullopt;
    auto taken = std::move(*newest);
    waiting_.erase(std::next(newest).base());
    return taken;
}

std::vector<RefusedReader> WaitingReaders::refuse_all(const ReadError& why) {
    std::vector<RefusedReader> refused;
    for (auto& one : std::exchange(waiting_, {})) refused.push_back({std::move(one.from), why});
    return refused;
}

std::optional<Instant> WaitingReaders::next_wakeup() const {
    const auto first = std::ranges::find_if_not(waiting_, &Waiting::is_commit);
    if (first == waiting_.end()) return std::nullopt;
    return first->until;
}

}  // namespace anel
