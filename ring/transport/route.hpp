// Queries the kernel's routing table without sending any packets.
#pragma once

#include <optional>
#include <string>

namespace anel {

/// Returns the local source address for packets to this host, or nullopt if there is no route.
[[nodiscard]] std::optional<std::string> address_towards(const std::string& numeric_host);
[[nodiscard]] bool is_of_this_machine(const std::string& numeric_host);

}  // namespace anel
