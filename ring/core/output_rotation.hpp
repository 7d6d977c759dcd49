// When the output continues in a new file. The holder asks this before each round.
#pragma once

#include <algorithm>

#include "common/client_protocol.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// What the newest file of the output holds by now.
struct OutputFill {
    std::uint64_t bytes = 0;
    WallTime begun_us = 0;  ///< time of the round that began it; 0: unknown, as for the very first file
    WallTime last_us = 0;   ///< time of the last round, with or without text
    WallTime own_us = 0;    ///< time of the last round that this process wrote; 0: none
};

/// Limits on one file of the output; 0: none.
struct OutputRotation {
    std::uint64_t bytes = 0;
    std::uint64_t seconds = 0;  ///< length of a period; each file has rounds of one period only, counted from 1970, UTC
    /// A file that is younger than this grows beyond `bytes`. Otherwise a program that polls the name output.txt could
    /// miss a whole file. For example, with bytes = 1 MiB and seconds_min = 10, a ring that writes 1 MiB a second makes
    /// files of 10 MiB.
    std::uint64_t seconds_min = 0;

    /// Whether the round begins a new file. One without text may, too; then output.txt is empty for a while. An empty
    /// file is never rotated, so a period without messages makes no file.
    ///
    /// A node ends a file for its period only with its first round in that period. Otherwise two nodes whose clocks are
    /// in different periods would begin a file whenever the token passes from one to the other.
    [[nodiscard]] bool begins_file(const OutputFill& fill, const RoundRecord& next) const {
        if (fill.bytes == 0) return false;
        const bool is_first_own = fill.own_us == 0 || !same_period(fill.own_us, next.wall_us);
        if ((is_first_own && !same_period(fill.last_us, next.wall_us)) || is_asked_for(next)) return true;
        const bool full = bytes != 0 && !next.text.empty() && fill.bytes + next.text.size() > bytes;
        return full && !is_too_soon(fill, next.wall_us);
    }

    /// Always true if no period is set.
    [[nodiscard]] constexpr bool same_period(WallTime one, WallTime other) const {
        return seconds == 0 || one / period_us() == other / period_us();
    }
    /// When the period after that of `time` begins. Only if a period is set.
    [[nodiscard]] constexpr WallTime end_of_period(WallTime time) const {
        return (time / period_us() + 1) * period_us();
    }
    friend bool operator==(const OutputRotation&, const OutputRotation&) = default;

private:
    /// Whether the round has the hello of an `anel rotate`.
    [[nodiscard]] static bool is_asked_for(const RoundRecord& round) {
        return std::ranges::any_of(round.changes, [&](const SessionChange& change) {
            return change.session && change.session->session_epoch == round.round &&
                   change.client_id.starts_with(rotate_prefix);
        });
    }
    [[nodiscard]] constexpr WallTime period_us() const { return static_cast<WallTime>(seconds) * 1'000'000; }
    /// Whether the file is too young to end, or its successor would be when the next period ends it.
    [[nodiscard]] constexpr bool is_too_soon(const OutputFill& fill, WallTime now) const {
        const auto least = static_cast<WallTime>(seconds_min) * 1'000'000;
        // If the clock was set back since the file began, its age is unknown, and it may end.
        if (fill.begun_us != 0 && fill.begun_us <= now && now - fill.begun_us < least) return true;
        return seconds != 0 && end_of_period(now) - now < least;
    }
};

}  // namespace anel
