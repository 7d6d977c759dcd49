// Finds where the last rounds of an output begin, by reading back from its end.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace anel::command {

/// Reads `size` bytes from `begin` on. None: they cannot be read.
using ReadBack = std::function<std::optional<std::string>(std::uint64_t begin, std::size_t size)>;

/// The offset at which the last `rounds` rounds begin; `first` if bytes [first, end) have fewer.
/// None: `read` failed.
[[nodiscard]] std::optional<std::uint64_t> offset_of_last_rounds(std::uint64_t first, std::uint64_t end,
                                                                 std::uint64_t rounds, const ReadBack& read);

}  // namespace anel::command
