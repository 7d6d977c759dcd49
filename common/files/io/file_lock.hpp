// Advisory file locks. The kernel releases a lock when its descriptor is closed or its process exits.
//
// Any user who can read a file can flock() it or take a byte-range read lock. A byte-range write lock, however,
// requires write access. It is therefore the only kind of lock that a read-only user cannot use to pose as a running
// Anel process.
#pragma once

#include <sys/types.h>

#include <limits>

#include "common/files/io/folder.hpp"

namespace anel {

/// The byte range of a lock. Single-byte locks are placed beyond the end of any real file.
struct LockRange {
    off_t start = 0;
    off_t length = 0;  ///< 0 extends to the end of the file
};
inline constexpr LockRange whole_file{};
inline constexpr LockRange new_file_byte{std::numeric_limits<off_t>::max() - 1, 1};
inline constexpr LockRange compression_byte{std::numeric_limits<off_t>::max() - 2, 1};
inline constexpr LockRange rewrite_byte{std::numeric_limits<off_t>::max() - 3, 1};

/// Takes an open file description lock (F_OFD_SETLK) without blocking.
/// Fails with `io_failed` if the file system has no locks.
Result<Lock> lock_range(const File& file, LockKind kind, LockRange range);
void unlock_range(const File& file, LockRange range);
/// If another open file holds a write lock in this range, returns the lock's start offset. Read locks are ignored.
[[nodiscard]] std::optional<off_t> find_write_lock(const File& file, LockRange range);
[[nodiscard]] inline bool is_write_locked(const File& file, LockRange range) {
    return find_write_lock(file, range).has_value();
}

/// Waits for the lock on `.anel/lock` and holds it until the returned file is closed. Opening that file requires
/// write permission.
/// Fails with `disk_full` or `io_failed`.
Result<File> lock_out_other_writers(const Folder& anel);

}  // namespace anel
