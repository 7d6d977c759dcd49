// Sizes and times as people write them.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace anel {

/// Reads "4096", "20G", "20GiB", "20 GB" or "1.5t". As in GNU's tools, K, M, G and T count in powers of 1024, also with
/// "i" or "iB", and kB, MB, GB and TB in powers of 1000. @return bytes, rounded down; none: it is no size
[[nodiscard]] std::optional<std::uint64_t> parse_bytes(std::string_view text);

/// Reads a number with one of the units ms, s, m, h, d, w and y (365 days), or their names: "30d", "1.5h", "2 weeks".
/// @param unit  of the result, and of a number that has none   @return none: it is no time, or no whole number of units
[[nodiscard]] std::optional<std::uint64_t> parse_duration(std::string_view text, std::chrono::milliseconds unit);

/// With the largest unit that keeps the number exact: "20GiB", "20GB", "4097".
[[nodiscard]] std::string bytes_text(std::uint64_t bytes);
/// The same for a time: "1d", "90m", "61s".
[[nodiscard]] std::string seconds_text(std::uint64_t seconds);

}  // namespace anel
