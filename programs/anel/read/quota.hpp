// `--count` and `--rounds`: how many more matches a command may deliver.
#pragma once

#include <optional>
#include <utility>

#include "anel/ids.hpp"

namespace anel::command {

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
