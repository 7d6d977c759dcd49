// All advisory locks on files. The kernel releases each when its descriptor is closed, or its process ends.
//
// Anybody who may read a file can flock() it, and can take a read lock on its bytes. Only a write lock on bytes needs a
// descriptor that may write. So only such a lock shows that one of our own processes is at work.
#pragma once

#include <sys/types.h>

#include <limits>

#include "ring/os/files.hpp"

namespace anel {

enum class LockKind { shared, exclusive };
enum class Lock {
    taken,
    busy,    ///< another open file has a lock that conflicts
    failed,  ///< errno says why; some file systems have no locks
};

/// flock(), without waiting.
[[nodiscard]] Lock lock_file(int fd, LockKind kind);

/// The bytes that a lock covers. The single ones lie beyond the end of any file.
struct LockRange {
    off_t start = 0;
    off_t length = 0;  ///< 0: to the end
};
inline constexpr LockRange whole_file{};
inline constexpr LockRange new_file_byte{std::numeric_limits<off_t>::max() - 1, 1};
inline constexpr LockRange compression_byte{std::numeric_limits<off_t>::max() - 2, 1};

/// A read or write lock that belongs to the open file (F_OFD_SETLK), without waiting.
[[nodiscard]] Lock lock_range(int fd, LockKind kind, LockRange range);
void unlock_range(int fd, LockRange range);
/// Where a write lock of another open file begins, if there is one in the range. The locks of readers do not count.
[[nodiscard]] std::optional<off_t> find_write_lock(int fd, LockRange range);
[[nodiscard]] inline bool is_write_locked(int fd, LockRange range) { return find_write_lock(fd, range).has_value(); }

/// Waits for the lock on `.anel/lock`, and holds it while the result lives. Only those who may write that file can open it.
/// @param anel  the open folder `.anel`
[[nodiscard]] Result<Descriptor> lock_out_other_writers(FileSystem& files, int anel);

}  // namespace anel
