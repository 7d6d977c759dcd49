// Keeps two runs of a command from using the same state file or folder.
#pragma once

#include <atomic>
#include <format>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/print_error.hpp"
#include "common/files/io/handle.hpp"

namespace anel {

/// What a command does on a file system that has no locks.
enum class WithoutLocks {
    stop,  ///< two runs would store a message twice, or sign two histories
    warn,  ///< two runs would only repeat each other's work; there is one warning per process
};

/// Locks the state until its handle is closed. Returns why the command must stop, which is `in_use` if another run has the lock.
[[nodiscard]] inline std::optional<std::string> lock_state(const Handle& state, std::string_view in_use,
                                                           WithoutLocks policy) {
    const auto lock = state.lock(LockKind::exclusive);
    if (lock == Lock::taken) return std::nullopt;
    if (lock == Lock::busy) return std::string{in_use};
    const auto cause = std::format("cannot be locked: {}", reason_of(lock.error()));
    if (policy == WithoutLocks::stop) return cause + "; use a file system that has locks";
    static std::atomic_flag has_warned;
    if (!has_warned.test_and_set())
        print_error("anel: {} {}; make sure that no other command uses it\n", state.path(), cause);
    return std::nullopt;
}

}  // namespace anel
