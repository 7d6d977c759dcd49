// The `jsonl` line that stands in for an erased message (docs/internals/disk-format.md):
//
//     {"sequence":52,"round":5,"time":"...",      "erased":"<leaf hash in base64><letters>"}
//
// It has the length and the CRC of the original line, and carries its leaf hash.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace anel {

inline constexpr std::string_view erased_key = R"("erased":")";
inline constexpr std::string_view erased_ending = "\"}\n";
inline constexpr std::size_t erased_hash_bytes = 44;
inline constexpr std::size_t erased_letters = 10;
/// The size of the line after its spaces.
inline constexpr std::size_t erased_tail_bytes =
    erased_key.size() + erased_hash_bytes + erased_letters + erased_ending.size();

/// Returns the start of a `jsonl` line that an erasure keeps, up to the comma after the time. Empty if it has none.
[[nodiscard]] std::string_view kept_part_of(std::string_view line);
/// Returns the leaf hash in base64, if this is an erased line and has nothing else.
[[nodiscard]] std::optional<std::string_view> hash_of_erased(std::string_view line);

}  // namespace anel
