// Pluralization for user-facing messages.
#pragma once

#include <concepts>
#include <string>
#include <string_view>

namespace anel {

/// Formats a count such as "1 message" or "2 messages". The noun must form its plural by adding an "s".
[[nodiscard]] std::string plural(std::integral auto count, std::string_view noun) {
    return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

}  // namespace anel
