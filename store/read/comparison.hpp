// Compares the messages that a producer posts again with those in the log (docs/reference/protocol.md, "Compare messages").
#pragma once

#include <algorithm>
#include <functional>

#include "common/base/try.hpp"
#include "common/protocol/client_protocol.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {

/// A `jsonl` line names its client sequence. In a `classic` log, the messages must appear in order among those of other
/// clients, and leave room for the rest of the session. A message that was deleted or erased passes unchecked.
class Comparison {
public:
    Comparison(const CompareRequest& request, FolderReader& reader)
        : request_{request},
          reader_{reader},
          messages_{request},
          wanted_{messages_.try_next()},
          last_{request.last.value != 0 ? request.last : reader.end()},
          result_{.client_id = std::string{request.client_id}, .after = request.after} {}

    /// Reads until all messages have passed, one differs, or `has_time` returns false.
    /// Fails like FolderReader::read(), but not with `removed`. The reader must have the request's last message.
    ReadResult<Compared> run(const std::function<bool()>& has_time) {
        constexpr std::size_t chunk_bytes = 256UZ * 1024;
        result_.after = std::max(result_.after, ANEL_TRY(reader_.end_of_round(request_.round)));
        for (bool is_first = true; is_open() && (std::exchange(is_first, false) || has_time());) {
            const auto batch = reader_.read({.sequence = result_.after}, chunk_bytes);
            if (!batch && batch.error().fault == ReadFault::removed && batch.error().resume > result_.after.next()) {
                take_gone({batch.error().resume.value - 1});
                continue;
            }
            if (!batch) return std::unexpected{batch.error()};
            for (const auto& round : batch->rounds)
                ANEL_TRY(for_each_message(round, std::bind_front(&Comparison::take, this), Erased::keep));
        }
        if (result_.after < last_) return result_;
        if (is_search()) result_.differs = wanted_.has_value();
        while (wanted_ && !result_.differs) pass();
        return result_;
    }

private:
    [[nodiscard]] bool is_search() const { return request_.first.value == 0; }
    [[nodiscard]] bool goes_by_position() const { return !is_search() && !is_jsonl(reader_.identity().format); }
    [[nodiscard]] bool is_open() const { return wanted_ && !result_.differs && result_.after < last_; }
    [[nodiscard]] ClientSequence number() const { return {request_.first.value + result_.passed}; }
    /// The first and the last sequence that the wanted message can have. The session's last message is at `last_`.
    [[nodiscard]] Sequence earliest() const { return number() == request_.stored ? last_ : result_.after.next(); }
    [[nodiscard]] Sequence latest() const {
        return {last_.value - std::min(last_.value, request_.stored.value - number().value)};
    }

    void pass() {
        ++result_.passed;
        wanted_ = messages_.try_next();
    }

    /// Passes the wanted message if it has this text.
    bool check(const ParsedMessage& message) {
        if (!wanted_ || message.payload() != wanted_->payload) return false;
        pass();
        result_.checked = result_.passed;
        return true;
    }

    /// In a search, each deleted or erased message may have been a wanted one, if a later one follows it.
    void find(const ParsedMessage& message) {
        auto later = messages_;
        auto candidate = wanted_;
        std::uint64_t skipped = 0;
        for (; candidate && skipped < gone_ && message.payload() != candidate->payload; ++skipped)
            candidate = later.try_next();
        if (!candidate || message.payload() != candidate->payload) return;
        for (gone_ = 0; skipped > 0; --skipped) pass();
        check(message);
    }

    void take_gone(Sequence until) {
        gone_ += until.value - result_.after.value;
        for (; goes_by_position() && is_open() && earliest() <= until; pass()) result_.after = earliest();
        if (wanted_) result_.after = until;
    }

    void take(const ParsedMessage& message) {
        if (!is_open()) return;
        if (message.is_erased) return take_gone(message.sequence);
        const auto& client = message.client;
        const bool may_be_ours = !client || client->client_id == request_.client_id;
        if (is_search()) {
            if (may_be_ours) find(message);
        } else if (!client) {
            const bool is_last_chance = message.sequence >= latest();
            result_.differs = !(message.sequence >= earliest() && check(message)) && is_last_chance;
        } else if (may_be_ours && client->client_sequence >= number()) {
            while (wanted_ && number() < client->client_sequence) pass();
            if (!wanted_) return;  // the next request needs this line
            result_.differs = !check(message);
        }
        result_.after = message.sequence;
    }

    const CompareRequest& request_;
    FolderReader& reader_;
    MessageReader messages_;
    std::optional<Message> wanted_;  ///< the first message that has not passed
    Sequence last_;
    Compared result_;
    std::uint64_t gone_ = 0;  ///< since the last message that was found
};

}  // namespace anel
