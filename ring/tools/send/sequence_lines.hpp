// The lines that `anel send --sequences` prints: one for each message of the input, in the order of the input.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>

#include "anel/outcome.hpp"

namespace anel::command {

/// Outcomes may come in another order than the input, so a line waits for those before it. Two threads use this: one
/// pushes and prints, and the client's own thread reports the outcomes.
class SequenceLines {
public:
    /// The next messages of the input were accepted by the client.
    void taken(const client::Taken& messages) { taken_ = messages.last; }
    /// The next message of the input was refused at once, so it has no ordinal.
    void not_taken() { refused_after_.push_back(taken_); }
    void settled(const client::Settled& run) {
        const std::lock_guard lock{mutex_};
        runs_.emplace(run.first, run);
    }

    /// Whether a message was accepted whose line take() has not returned yet.
    [[nodiscard]] bool waits() const { return done_ < taken_; }
    /// The lines that are due since the last call.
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
        return durable && durable->sequence ? std::to_string(durable->sequence->value) + "\n" : "unknown\n";
    }

    client::Ordinal taken_;                      ///< the last message that was accepted
    client::Ordinal done_;                       ///< the last message whose turn has come
    std::deque<client::Ordinal> refused_after_;  ///< for each message that was refused at once, the one before it
    std::mutex mutex_;                           ///< of `runs_`
    std::map<client::Ordinal, client::Settled> runs_;
};

}  // namespace anel::command
