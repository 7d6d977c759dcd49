// A count with its noun, for messages to people.
#pragma once

#include <concepts>
#include <string>
#include <string_view>

namespace anel {

/// "1 message", "0 messages", "2 messages". @param noun  the singular of a noun whose plural adds an s
[[nodiscard]] std::string plural(std::integral auto count, std::string_view noun) {
    return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

}  // namespace anel
