// Reads from the facts of a stream which servers have it. Pure, and never throws.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>

#include "ring/services/replicated/log_copies.hpp"

namespace anel {

/// @param info  the answer to STREAM.INFO   @return none: it is an error, or the stream has no leader
[[nodiscard]] std::optional<LogCopies> copies_of(const nlohmann::json& info);

}  // namespace anel
