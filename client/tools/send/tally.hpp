// Counts the outcomes of the messages that `anel send` pushes. Each message's text is kept until its outcome is known,
// so that failed messages can be listed.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "anel/outcome.hpp"

namespace anel::command {

using client::Durable;
using client::Refused;
using client::Settled;
using client::Unknown;

/// A message that was not acknowledged, with the reason. `message` is 0 if the client never accepted it.
struct Failed {
    std::uint64_t message = 0;
    std::string text;
    client::ClientError error;
};

/// Shared by the main thread, which pushes messages, and the client's thread, which reports outcomes.
class Tally {
public:
    struct Result {
        std::uint64_t durable = 0;
        Durable last;
        std::vector<Failed> refused;
        std::vector<Failed> unknown;
        std::vector<client::Lost> lost;
    };

    /// Call this before posting the messages, because their outcomes may arrive immediately.
    void pushing(std::span<const std::string_view> texts) {
        const std::lock_guard lock{mutex_};
        texts_.insert(texts_.end(), texts.begin(), texts.end());
    }
    /// Removes the last `count` messages, which the client did not accept.
    void take_back(std::size_t count) {
        const std::lock_guard lock{mutex_};
        texts_.resize(texts_.size() - count);
    }
    void not_taken(std::string_view text, const Refused& refused) {
        const std::lock_guard lock{mutex_};
        result_.refused.push_back({0, std::string{text}, refused});
    }
    void lost(const client::Lost& messages) {
        const std::lock_guard lock{mutex_};
        result_.lost.push_back(messages);
    }
    void settled(const Settled& run) {
        const std::lock_guard lock{mutex_};
        for (auto ordinal = run.first.value; ordinal <= run.last.value; ++ordinal) {
            auto& text = texts_[ordinal - 1 - dropped_];
            if (const auto* refused = std::get_if<Refused>(&run.outcome)) {
                result_.refused.push_back({ordinal, std::move(text), *refused});
            } else if (const auto* unknown = std::get_if<Unknown>(&run.outcome)) {
                result_.unknown.push_back({ordinal, std::move(text), *unknown});
            } else {
                ++result_.durable;
                result_.last = std::get<Durable>(run.outcome_of({ordinal}));
            }
            text.clear();
        }
        settled_ += run.last.value - run.first.value + 1;
        // Apart from individual rejections, outcomes arrive in message order, so texts can be dropped from the front.
        while (dropped_ < run.last.value && settled_ >= run.last.value) {
            texts_.pop_front();
            ++dropped_;
        }
        last_progress_ = std::chrono::steady_clock::now();
    }

    Result result() {
        const std::lock_guard lock{mutex_};
        return result_;
    }
    /// Returns only the failures, and forgets them, so that they do not pile up in a sender that never ends.
    Result take_failures() {
        const std::lock_guard lock{mutex_};
        return {0,
                {},
                std::exchange(result_.refused, {}),
                std::exchange(result_.unknown, {}),
                std::exchange(result_.lost, {})};
    }
    std::uint64_t durable() {
        const std::lock_guard lock{mutex_};
        return result_.durable;
    }
    std::chrono::steady_clock::time_point last_progress() {
        const std::lock_guard lock{mutex_};
        return last_progress_;
    }

private:
    std::mutex mutex_;
    std::deque<std::string> texts_;  ///< message texts in order; the first `dropped_` have been removed
    std::uint64_t dropped_ = 0;
    std::uint64_t settled_ = 0;
    Result result_;
    std::chrono::steady_clock::time_point last_progress_ = std::chrono::steady_clock::now();
};

}  // namespace anel::command
