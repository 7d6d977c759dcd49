#include "common/files/state_lock.hpp"

#include <fmt/format.h>

#include <atomic>
#include <cerrno>
#include <cstring>

#include "common/files/file_lock.hpp"

namespace anel {

std::optional<std::string> lock_state(int fd, const std::filesystem::path& path, std::string_view in_use,
                                      WithoutLocks policy) {
    const auto lock = lock_file(fd, LockKind::exclusive);
    if (lock == Lock::taken) return std::nullopt;
    if (lock == Lock::busy) return std::string{in_use};
    const auto cause = fmt::format("cannot be locked: {}", std::strerror(errno));
    if (policy == WithoutLocks::stop) return cause + "; use a file system that has locks";
    static std::atomic_flag has_warned;
    if (!has_warned.test_and_set())
        fmt::print(stderr, "anel: {} {}; make sure that no other command uses it\n", path.string(), cause);
    return std::nullopt;
}

}  // namespace anel
