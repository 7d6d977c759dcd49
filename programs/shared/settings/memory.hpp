// Divides up a node's memory and file descriptor budgets. See the table in docs/reference/limits.md.
#pragma once

#include "common/base/result.hpp"
#include "programs/shared/settings/settings.hpp"

namespace anel {

/// The ratio of client connections to feed connections.
inline constexpr std::size_t readers_part = 4;

/// Derives the limits from `memory_bytes`. Fails with `bad_configuration` if it is too low for the other settings.
Result<void> share_memory(Settings& settings);

/// Returns the memory that a node needs to serve any client at all while it has this many idempotency keys. That can
/// exceed its limit if the keys were stored under a higher one.
[[nodiscard]] std::uint64_t least_memory_with_keys(const NodeConfig& node, std::size_t keys);

/// Raises the open file limit as far as possible, and returns how many client connections it allows. Fails with
/// `bad_configuration` if the limit is too low for a node.
Result<std::size_t> connections_that_fit();

}  // namespace anel
