// Counts the outcomes of the messages that `anel send` pushes. Each message's text is kept until its outcome is known,
// so that failed messages can be listed.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <map>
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

/// Shared by the main thread, which pushes messages, and the client's thread, which reports outcomes. An outcome
/// can arrive out of order, or before taken() is called, so it is held until it can be counted in input order.
class Tally {
public:
    struct Result {
        std::uint64_t durable = 0;
        Durable last;
        std::vector<Failed> refused;
        std::vector<Failed> unknown;
        std::vector<client::Lost> lost;
        bool is_repeat = false;  ///< the messages had already been stored under their idempotency key
    };

    bool lists_sequences = false;  ///< whether to collect the output of `--sequences`; set it before the first push

    /// Records that the client accepted the next messages.
    void taken(std::span<const std::string_view> texts) {
        const std::lock_guard lock{mutex_};
        texts_.insert(texts_.end(), texts.begin(), texts.end());
        count_in_order();
    }
    /// Records that the next message was rejected immediately, and therefore has no ordinal.
    void not_taken(std::string_view text, const Refused& refused) {
        const std::lock_guard lock{mutex_};
        result_.refused.push_back({0, std::string{text}, refused});
        if (lists_sequences) refused_after_.push_back({counted_.value + texts_.size()});
        count_in_order();
    }
    /// Also reports the loss immediately, because the input may never end.
    void lost(const client::Lost& messages) {
        std::fputs(("lost: " + messages.text + "\n").c_str(), stderr);
        const std::lock_guard lock{mutex_};
        result_.lost.push_back(messages);
    }
    void settled(const Settled& run) {
        const std::lock_guard lock{mutex_};
        runs_.emplace(run.first, run);
        count_in_order();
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
    /// Returns the `--sequences` lines, one per message, that have become ready since the last call.
    std::string take_lines() {
        const std::lock_guard lock{mutex_};
        return std::exchange(lines_, {});
    }
    /// Returns whether take_lines() has yet to report a message.
    bool owes_lines() {
        const std::lock_guard lock{mutex_};
        return lists_sequences && (!texts_.empty() || !lines_.empty());
    }

private:
    void count_in_order() {
        while (true) {
            for (; !refused_after_.empty() && refused_after_.front() <= counted_; refused_after_.pop_front())
                lines_ += "refused\n";
            if (texts_.empty() || runs_.empty() || runs_.begin()->first > counted_.next()) return;
            const auto& run = runs_.begin()->second;
            counted_ = counted_.next();
            count(run.outcome_of(counted_), std::move(texts_.front()));
            texts_.pop_front();
            if (counted_ == run.last) runs_.erase(runs_.begin());
        }
    }
    void count(const client::Outcome& outcome, std::string text) {
        if (const auto* refused = std::get_if<Refused>(&outcome)) {
            result_.refused.push_back({counted_.value, std::move(text), *refused});
            if (lists_sequences) lines_ += "refused\n";
        } else if (const auto* unknown = std::get_if<Unknown>(&outcome)) {
            result_.unknown.push_back({counted_.value, std::move(text), *unknown});
            if (lists_sequences) lines_ += "unknown\n";
        } else {
            ++result_.durable;
            result_.last = std::get<Durable>(outcome);
            const auto& sequence = result_.last.sequence;
            if (lists_sequences) lines_ += sequence ? std::to_string(sequence->value) + "\n" : "stored\n";
        }
    }

    std::mutex mutex_;
    client::Ordinal counted_;                    ///< the last message that was counted
    std::deque<std::string> texts_;              ///< the accepted messages after `counted_`
    std::map<client::Ordinal, Settled> runs_;    ///< their outcomes, as far as they are known
    std::deque<client::Ordinal> refused_after_;  ///< for each not_taken() call, the last message accepted before it
    std::string lines_;
    Result result_;
    std::chrono::steady_clock::time_point last_progress_ = std::chrono::steady_clock::now();
};

}  // namespace anel::command
