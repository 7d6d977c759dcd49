// When the output continues in a new file. The holder asks this before each round that has text.
#pragma once

#include "ring/core/ledger.hpp"

namespace anel {

/// What the newest file of the output holds by now.
struct OutputFill {
    std::uint64_t bytes = 0;
    WallTime begun_us = 0;  ///< time of its first round; 0: unknown, as for the very first file
    WallTime last_us = 0;   ///< time of its last round
};

/// Limits on one file of the output; 0: none.
struct OutputRotation {
    std::uint64_t bytes = 0;
    std::uint64_t seconds = 0;  ///< length of a period; each file has rounds of one period only, counted from 1970, UTC
    /// A file that is younger than this grows beyond `bytes`. Otherwise a program that polls the name output.txt could
    /// miss a whole file. For example, with bytes = 1 MiB and seconds_min = 10, a ring that writes 1 MiB a second makes
    /// files of 10 MiB.
    std::uint64_t seconds_min = 0;

    /// Whether the round's text begins a new file. An empty file is never finished, so there are no empty files.
    [[nodiscard]] constexpr bool begins_file(const OutputFill& fill, const RoundRecord& next) const {
        if (fill.bytes == 0 || next.text.empty()) return false;
        const auto begun_us = fill.begun_us != 0 ? fill.begun_us : fill.last_us;
        if (seconds != 0 && begun_us / period_us() != next.wall_us / period_us()) return true;
        const bool full = bytes != 0 && fill.bytes + next.text.size() > bytes;
        return full && !is_too_soon(fill, next.wall_us);
    }

private:
    [[nodiscard]] constexpr WallTime period_us() const { return static_cast<WallTime>(seconds) * 1'000'000; }
    /// Whether the file is too young to end, or its successor would be when the next period ends it.
    [[nodiscard]] constexpr bool is_too_soon(const OutputFill& fill, WallTime now) const {
        const auto least = static_cast<WallTime>(seconds_min) * 1'000'000;
        // If the clock was set back since the file began, its age is unknown, and it may end.
        if (fill.begun_us != 0 && fill.begun_us <= now && now - fill.begun_us < least) return true;
        return seconds != 0 && period_us() - now % period_us() < least;
    }
};

}  // namespace anel
