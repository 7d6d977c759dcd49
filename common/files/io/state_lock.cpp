#include "common/files/io/state_lock.hpp"

#include <atomic>
#include <format>

#include "common/base/print_error.hpp"
#include "common/files/io/handle.hpp"

namespace anel {

std::optional<std::string> lock_state(const Handle& state, std::string_view in_use, WithoutLocks policy) {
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
