// Where `anel read` and `anel watch` send the messages that they have selected.
#pragma once

#include <chrono>
#include <optional>
#include <utility>

#include "anel/ids.hpp"
#include "common/reading/source.hpp"

namespace anel::command {

struct Match {
    const RoundText& round;
    const ParsedMessage& message;
    LedgerId ledger;

    [[nodiscard]] Cursor cursor() const { return {ledger, message.sequence, round.hash}; }
};

/// Each sink advances the SavedPosition itself, because only the sink knows when a message has arrived. Errors end the
/// command.
class Sink {
public:
    enum class Flush { what_is_due, everything };

    Sink() = default;
    Sink(const Sink&) = delete;
    Sink& operator=(const Sink&) = delete;
    virtual ~Sink() = default;

    virtual ReadResult<void> add(const Match& match) = 0;
    /// Takes all messages of a round without parsing it. Returns false if the sink needs them one by one.
    virtual ReadResult<bool> add_whole(const RoundText& /*round*/) { return false; }
    /// Called after each read, even if it returned nothing.
    /// @param examined  every match up to here has been added
    virtual ReadResult<void> flush(const Cursor& examined, Flush what) = 0;
    /// Returns how long the next flush() can wait.
    [[nodiscard]] virtual std::chrono::milliseconds max_wait() const { return std::chrono::milliseconds::max(); }
    /// Called once the selection is complete, or an open-ended one has been stopped.
    /// @param last  the last message that the sink may show around its matches
    virtual ReadResult<void> finish(const Cursor& examined, Sequence last) = 0;
};

// `--count` and `--rounds`: how many more matches a command may deliver.

class Quota {
public:
    Quota(std::optional<std::uint64_t> messages_max, std::optional<std::uint64_t> rounds_max)
        : messages_max_{messages_max.value_or(UINT64_MAX)}, rounds_max_{rounds_max} {}

    [[nodiscard]] std::uint64_t messages() const { return messages_; }
    [[nodiscard]] std::uint64_t messages_left() const { return messages_max_ - messages_; }
    [[nodiscard]] bool is_used_up() const {
        return messages_left() == 0 || (rounds_ == rounds_max_ && !is_round_open_);
    }

    /// Call this before the matches of a round, or of the next part of one.
    void enter(Round round) {
        if (std::exchange(round_, round) != round) close_round();
    }
    void take(std::uint64_t messages) {
        messages_ += messages;
        if (!std::exchange(is_round_open_, true)) ++rounds_;
    }
    /// Call this once it is known that the last round has no more matches.
    void close_round() { is_round_open_ = false; }

private:
    std::uint64_t messages_max_;
    std::optional<std::uint64_t> rounds_max_;
    std::uint64_t messages_ = 0;
    std::uint64_t rounds_ = 0;  ///< those with a match
    Round round_;
    bool is_round_open_ = false;  ///< `round_` has had a match, and a feed may have delivered only part of it so far
};

}  // namespace anel::command
