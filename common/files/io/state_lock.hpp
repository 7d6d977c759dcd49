// Keeps two runs of a command from using the same state file or folder.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/files/io/handle.hpp"

namespace anel {

/// What a command does on a file system that has no locks.
enum class WithoutLocks {
    stop,  ///< two runs would store a message twice, or sign two histories
    warn,  ///< two runs would only repeat each other's work; there is one warning per process
};

/// Locks the state until its handle is closed. Returns why the command must stop, which is `in_use` if another run has the lock.
[[nodiscard]] std::optional<std::string> lock_state(const Handle& state, std::string_view in_use, WithoutLocks policy);

}  // namespace anel
