// Reads a round for the status page: the last one with messages, or the one that the user has stepped to.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "anel/ids.hpp"

namespace anel {

enum class RoundLines { omitted, included };

/// Describes the round that contains the message `newest`. If the folder is a replica that has not received that
/// message yet, its last message is used instead. The result contains the number of messages from each node, the
/// round's first few messages, the name of its file and, if asked for, its first lines as they are in that file.
/// @return null if there are no messages, or if the round cannot be read (for example, after retention deleted it).
[[nodiscard]] nlohmann::ordered_json read_last_round(const std::string& folder, Sequence newest, RoundLines lines);

}  // namespace anel
