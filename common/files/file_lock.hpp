// Advisory file locks. The kernel releases a lock when its descriptor is closed or its process exits.
//
// Any user who can read a file can flock() it or take a byte-range read lock. A byte-range write lock, however,
// requires write access. It is therefore the only kind of lock that a read-only user cannot use to pose as a running
// Anel process.
#pragma once

#include <sys/types.h>

#include <limits>

#include "common/files/files.hpp"

namespace anel {

enum class LockKind { shared, exclusive };
enum class Lock {
    taken,
    busy,    ///< another open file holds a conflicting lock
    failed,  ///< errno is set; some file systems do not support locks
};

/// A non-blocking flock().
[[nodiscard]] Lock lock_file(int fd, LockKind kind);

/// The byte range of a lock. Single-byte locks are placed beyond the end of any real file.
struct LockRange {
    off_t start = 0;
    off_t length = 0;  ///< 0 extends to the end of the file
};
inline constexpr LockRange whole_file{};
inline constexpr LockRange new_file_byte{std::numeric_limits<off_t>::max() - 1, 1};
inline constexpr LockRange compression_byte{std::numeric_limits<off_t>::max() - 2, 1};

/// Takes an open file description lock (F_OFD_SETLK) without blocking.
[[nodiscard]] Lock lock_range(int fd, LockKind kind, LockRange range);
void unlock_range(int fd, LockRange range);
/// If another open file holds a write lock in this range, returns the lock's start offset. Read locks are ignored.
[[nodiscard]] std::optional<off_t> find_write_lock(int fd, LockRange range);
[[nodiscard]] inline bool is_write_locked(int fd, LockRange range) { return find_write_lock(fd, range).has_value(); }

/// Waits for the lock on `.anel/lock` and holds it until the returned descriptor is closed. Opening that file requires
/// write permission.
/// Fails with `disk_full` or `io_failed`.
/// @param anel  a descriptor of the `.anel` folder
[[nodiscard]] Result<Descriptor> lock_out_other_writers(int anel);

}  // namespace anel
