// Asks the kernel about routes. Nothing is sent.
#pragma once

#include <optional>
#include <string>

namespace anel {

/// The address of this machine from which packets leave for this numeric host; none: no route leads there.
[[nodiscard]] std::optional<std::string> address_towards(const std::string& numeric_host);
[[nodiscard]] bool is_of_this_machine(const std::string& numeric_host);

}  // namespace anel
