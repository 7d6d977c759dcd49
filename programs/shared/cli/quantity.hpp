// Parses and formats human-readable sizes and durations.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace anel {

/// Parses "4096", "20G", "20GiB", "20 GB" or "1.5t". As in the GNU tools, K, M, G and T are powers of 1024, with or
/// without "i" or "iB". The units kB, MB, GB and TB are powers of 1000. A number such as "1.500", whose point could
/// separate thousands, is invalid here and below.
/// @return the size in bytes, rounded down, or nullopt if the text is invalid
[[nodiscard]] std::optional<std::uint64_t> parse_bytes(std::string_view text);

/// Parses a duration such as "30d", "1.5h" or "2 weeks". The units are ms, s, m, h, d, w and y (365 days).
/// @param unit  the unit of the result, and the default for a bare number
/// @return nullopt if the text is invalid or not a multiple of `unit`
[[nodiscard]] std::optional<std::uint64_t> parse_duration(std::string_view text, std::chrono::milliseconds unit);
/// Like parse_duration(), but returns milliseconds, rounded down.
/// @param unit  the default for a bare number
[[nodiscard]] std::optional<std::uint64_t> parse_milliseconds(std::string_view text, std::chrono::milliseconds unit);
/// Like parse_milliseconds() for seconds, but also takes numbers such as ".5", "5." and "1e1", and returns at most `most_ms`.
[[nodiscard]] std::optional<std::uint64_t> parse_timeout(std::string_view text, std::uint64_t most_ms);
/// Returns what to append to the error for an invalid value. It is empty unless the value's point is ambiguous.
[[nodiscard]] std::string ambiguity_note(std::string_view text);

/// Formats a size with the largest unit that keeps the number exact: "20GiB", "20GB", "4097".
[[nodiscard]] std::string bytes_text(std::uint64_t bytes);
/// Formats a duration in the same way: "1d", "90m", "61s".
[[nodiscard]] std::string milliseconds_text(std::uint64_t ms);
[[nodiscard]] inline std::string seconds_text(std::uint64_t seconds) { return milliseconds_text(seconds * 1000); }

}  // namespace anel
