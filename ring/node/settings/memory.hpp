// How a node shares out the memory and the open files that it may have. docs/reference/limits.md has a table.
#pragma once

#include "common/result.hpp"
#include "ring/node/settings/settings.hpp"

namespace anel {

/// The feed allows one connection for this many connections of clients.
inline constexpr std::size_t readers_part = 4;

/// Computes the limits that follow from `memory_bytes`. `bad_configuration` if it is too low for the other settings.
[[nodiscard]] Result<void> share_memory(Settings& settings);

/// Raises this process's limit of open files as far as the system allows. `bad_configuration` if that is too low for a
/// node. @return how many client connections the limit allows.
[[nodiscard]] Result<std::size_t> connections_that_fit();

}  // namespace anel
