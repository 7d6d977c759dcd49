// Extracts the replication status from a stream's info. The function is pure and never throws.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>

#include "ring/services/replicated/log_replicas.hpp"

namespace anel {

/// Parses a STREAM.INFO response. Returns nullopt if it is an error or the stream has no leader.
[[nodiscard]] std::optional<LogReplicas> log_replicas_of(const nlohmann::json& info);

}  // namespace anel
