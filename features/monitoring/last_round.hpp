// Reads the last round that contains messages, for the status page.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "anel/ids.hpp"

namespace anel {

/// Describes the round that contains the message `newest`. If the folder is a replica that has not received that
/// message yet, its last message is used instead. The result contains the number of messages from each node, and the
/// round's first few messages.
/// @return null if there are no messages, or if the round cannot be read (for example, after retention deleted it).
[[nodiscard]] nlohmann::ordered_json read_last_round(const std::string& folder, Sequence newest);

}  // namespace anel
