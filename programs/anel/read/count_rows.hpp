// Formats the result of `--count-by`.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "store/export/rows.hpp"

namespace anel::command {

struct ValueCount {
    std::optional<std::string_view> value{};  ///< unset for the messages that have none
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;  ///< of their lines in the output
    Sequence last{};          ///< the last of them
    bool is_string = false;   ///< in at least one of them
};

/// @param format  `json`, `csv`, or `text` for a table
[[nodiscard]] std::string count_rows(const std::string& field, std::span<const ValueCount* const> counts,
                                     RowFormat format);

}  // namespace anel::command
