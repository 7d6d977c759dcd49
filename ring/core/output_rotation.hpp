// The rotation policy for output files. The holder checks it before each round.
#pragma once

#include <algorithm>

#include "common/protocol/client_protocol.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// The size and age of the current output file.
struct OutputFill {
    std::uint64_t bytes = 0;
    WallTime begun_us = 0;  ///< time of the file's first round, or 0 if unknown (as for the ledger's first file)
    WallTime last_us = 0;   ///< time of the last round, with or without text
    WallTime own_us = 0;    ///< time of the last round that this process wrote, or 0
};

/// Limits on each output file. A value of 0 disables the limit.
struct OutputRotation {
    std::uint64_t bytes = 0;
    std::uint64_t seconds = 0;  ///< the rotation period; periods are aligned to the Unix epoch
    /// The minimum age of a file before it is rotated for size. Without this, a program that polls output.txt could
    /// miss an entire file. For example, with bytes = 1 MiB and seconds_min = 10, writing 1 MiB per second produces 10
    /// MiB files.
    std::uint64_t seconds_min = 0;

    /// Returns true if the round should start a new file. This can also happen for a round without messages, in which
    /// case the new output.txt starts out empty. Empty files are never rotated, so a period without messages produces
    /// no file.
    ///
    /// A node checks for time-based rotation only once per period, on its first write. Otherwise, two nodes whose
    /// clocks are in different periods would rotate every time the token passed between them.
    [[nodiscard]] bool begins_file(const OutputFill& fill, const RoundRecord& next) const {
        if (fill.bytes == 0) return false;
        const bool is_first_own = fill.own_us == 0 || !same_period(fill.own_us, next.wall_us);
        if ((is_first_own && !same_period(fill.last_us, next.wall_us)) || is_asked_for(next)) return true;
        const bool full = bytes != 0 && !next.text.empty() && fill.bytes + next.text.size() > bytes;
        return full && !is_too_soon(fill, next.wall_us);
    }

    /// Returns true if both times are in the same rotation period, or if time-based rotation is disabled.
    [[nodiscard]] constexpr bool same_period(WallTime one, WallTime other) const {
        return seconds == 0 || one / period_us() == other / period_us();
    }
    /// Returns the end of the period that contains `time`. Requires `seconds` to be nonzero.
    [[nodiscard]] constexpr WallTime end_of_period(WallTime time) const {
        return (time / period_us() + 1) * period_us();
    }
    friend bool operator==(const OutputRotation&, const OutputRotation&) = default;

private:
    /// Returns true if `anel rotate` requested a rotation in this round, which it does by opening a special session.
    [[nodiscard]] static bool is_asked_for(const RoundRecord& round) {
        return std::ranges::any_of(round.changes, [&](const SessionChange& change) {
            return change.session && change.session->session_epoch == round.round &&
                   change.client_id.starts_with(rotate_prefix);
        });
    }
    [[nodiscard]] constexpr WallTime period_us() const { return static_cast<WallTime>(seconds) * 1'000'000; }
    /// Returns true if rotating now would make either this file or the next one span less than `seconds_min`.
    [[nodiscard]] constexpr bool is_too_soon(const OutputFill& fill, WallTime now) const {
        const auto least = static_cast<WallTime>(seconds_min) * 1'000'000;
        // If the clock has been set back, the file's age is unknown, so allow the rotation.
        if (fill.begun_us != 0 && fill.begun_us <= now && now - fill.begun_us < least) return true;
        return seconds != 0 && end_of_period(now) - now < least;
    }
};

}  // namespace anel
