#include "ring/feed/waiting_readers.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace anel {

std::optional<Refusal> WaitingReaders::add_request(const Connection& from, Group group, BytesView frame, Instant now) {
    const auto refuse = [&](FeedRefusal code, std::string text) { return Refusal{from, {code, std::move(text)}}; };
    auto request = decode_feed_request(frame);
    if (!request) return refuse(FeedRefusal::malformed, request.error().text);
    if (!request->ledger.empty() && request->ledger != ledger_) {
        return refuse(FeedRefusal::other_ledger,
                      fmt::format("this is the output of ledger {}, not of {}: the ledger was replaced, or accepted by "
                                  "anel repair --adopt. What you read before is another output; start again",
                                  ledger_, request->ledger));
    }
    std::erase_if(waiting_, [&](const Waiting& one) { return one.from == from; });
    waiting_.push_back({from, group, std::move(*request), now + feed_heartbeat});
    if (waiting_.size() <= readers_max_) return std::nullopt;
    PerGroup<std::size_t> places{};
    for (const auto& one : waiting_) ++places[one.group];
    const auto most = std::ranges::max(places);
    const auto newest =
        std::find_if(waiting_.rbegin(), waiting_.rend(), [&](auto& one) { return places[one.group] == most; });
    Refusal refusal{
        std::move(newest->from),
        {FeedRefusal::too_many_readers,
         fmt::format("{} readers wait here, and no more are allowed: read from another node", readers_max_)}};
    waiting_.erase(std::next(newest).base());
    return refusal;
}

std::optional<ReaderAnswer> WaitingReaders::answer_to(const Waiting& one, const ByteRange& there, std::uint64_t room,
                                                      Instant now) const {
    const auto& request = one.request;
    const auto end = there.end;
    if (request.bytes_max == 0) return Portion{one.from, std::clamp(request.offset, there.begin, end), 0};
    if (request.offset < there.begin) {
        return Refusal{one.from,
                       {FeedRefusal::removed,
                        fmt::format("offset {} was asked for, and the output before {} was removed with its files",
                                    request.offset, there.begin)}};
    }
    if (request.offset < end) {
        const auto bytes = std::min({end - request.offset, request.bytes_max, limits::feed_answer_bytes_max});
        if (bytes <= room) return Portion{one.from, request.offset, bytes, one.group};
    }
    if (now < one.until) return std::nullopt;
    if (request.offset < end) {
        return Refusal{one.from,
                       {FeedRefusal::too_many_readers,
                        "other readers have not read what was sent to them, and there is no room for more: read from "
                        "another node"}};
    }
    if (request.offset > end) {
        return Refusal{one.from,
                       {FeedRefusal::behind,
                        fmt::format("offset {} was asked for, and {} bytes are durable here", request.offset, end)}};
    }
    return Portion{one.from, request.offset, 0};
}

std::vector<ReaderAnswer> WaitingReaders::due(const ByteRange& there, std::uint64_t room,
                                              PerGroup<std::uint64_t> in_flight, Instant now) {
    std::vector<ReaderAnswer> answers;
    std::erase_if(waiting_, [&](const Waiting& one) {
        auto answer = answer_to(one, there, room - std::min(room, in_flight[one.group]), now);
        if (!answer) return false;
        if (const auto* portion = std::get_if<Portion>(&*answer)) {
            room -= portion->bytes;
            in_flight[one.group] += portion->bytes;
        }
        answers.push_back(std::move(*answer));
        return true;
    });
    lack_room_ = std::ranges::any_of(waiting_, [&](const Waiting& one) { return one.request.offset < there.end; });
    return answers;
}

std::vector<ReaderAnswer> WaitingReaders::refuse_all(FeedRefusal code, const std::string& text) {
    std::vector<ReaderAnswer> answers;
    for (auto& one : waiting_) answers.emplace_back(Refusal{std::move(one.from), {code, text}});
    waiting_.clear();
    return answers;
}

std::optional<Instant> WaitingReaders::next_wakeup() const {
    if (waiting_.empty()) return std::nullopt;
    return waiting_.front().until;
}

}  // namespace anel
