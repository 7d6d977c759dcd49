// Formats the output of `anel send --sequences`, which has one line per message, in input order.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>

#include "anel/outcome.hpp"

namespace anel::command {

/// Outcomes can arrive out of order, so each line is held until the earlier ones are ready. The main thread pushes and
/// prints, while the client's thread reports outcomes.
class SequenceLines {
public:
    /// Records that the client accepted the next messages.
    void taken(const client::Taken& messages) { taken_ = messages.last; }
    /// Records that the next message was rejected immediately, and therefore has no ordinal.
    void not_taken() { refused_after_.push_back(taken_); }
    void settled(const client::Settled& run) {
        const std::lock_guard lock{mutex_};
        runs_.emplace(run.first, run);
    }

    /// Returns whether any accepted message is still waiting for its output line.
    [[nodiscard]] bool waits() const { return done_ < taken_; }
    /// Returns the lines that have become ready since the last call.
    [[nodiscard]] std::string take() {
        const std::lock_guard lock{mutex_};
        std::string lines;
        while (true) {
            for (; !refused_after_.empty() && refused_after_.front() <= done_; refused_after_.pop_front()) {
                lines += "refused\n";
            }
            if (runs_.empty() || runs_.begin()->first > done_.next()) return lines;
            const auto& run = runs_.begin()->second;
            done_ = done_.next();
            lines += line_of(run.outcome_of(done_));
            if (done_ == run.last) runs_.erase(runs_.begin());
        }
    }

private:
    static std::string line_of(const client::Outcome& outcome) {
        if (std::holds_alternative<client::Refused>(outcome)) return "refused\n";
        const auto* durable = std::get_if<client::Durable>(&outcome);
        if (durable == nullptr) return "unknown\n";
        return durable->sequence ? std::to_string(durable->sequence->value) + "\n" : "stored\n";
    }

    client::Ordinal taken_;                      ///< the last message that was accepted
    client::Ordinal done_;                       ///< the last message that take() has reported
    std::deque<client::Ordinal> refused_after_;  ///< for each not_taken() call, the value of `taken_` at the time
    std::mutex mutex_;                           ///< guards `runs_`
    std::map<client::Ordinal, client::Settled> runs_;
};

}  // namespace anel::command
