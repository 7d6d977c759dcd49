// What open files and folders have in common.
//
// A handle knows its path, which its errors name, and its user, as whom it makes every system call. Whatever is opened
// through a folder inherits both, so code that uses handles never switches users (docs/internals/decisions/0058).
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full`.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"
#include "common/files/io/file_status.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {

enum class LockKind { shared, exclusive };
enum class Lock {
    taken,
    busy,  ///< another open file holds a conflicting lock
};

/// Copies share one descriptor, which is closed with the last of them.
class Handle {
public:
    Handle() = default;
    /// Takes over a descriptor. An invalid one stands for a file that does not exist.
    Handle(Descriptor descriptor, std::string path, User user = User::owner);

    /// False if the file does not exist, or if the handle is empty.
    [[nodiscard]] bool valid() const { return fd() >= 0; }
    [[nodiscard]] const std::string& path() const;
    [[nodiscard]] User user() const { return opened_ ? opened_->user : User::owner; }
    /// Only for system calls that check no permissions, such as poll().
    [[nodiscard]] int fd() const { return opened_ ? opened_->descriptor.get() : -1; }
    /// Returns a path that leads to this very file, whatever happens to its name.
    [[nodiscard]] std::string stable_path() const;

    Result<FileStatus> status() const;
    Result<FileTimes> times() const;
    Result<FileIdentity> identity() const;
    Result<VolumeStatus> volume() const;
    /// Returns a number from linux/magic.h.
    Result<std::uint32_t> file_system_type() const;

    /// Makes the contents and the metadata durable. Fails only with `sync_failed`.
    Result<void> sync() const;
    /// A non-blocking flock(), which lasts until the descriptor is closed. Fails if the file system has no locks.
    Result<Lock> lock(LockKind kind) const;

    /// Removes the permissions of the group and of others that are not in `allowed`. Ignores errors, because FAT and
    /// some other file systems have no modes.
    void restrict_to(mode_t allowed) const;
    /// Gives a file the mode 0644, whatever the umask. Fails with `io_failed`.
    Result<void> let_all_read() const;
    /// Grants write access to everyone who can write to `folder`, as far as this user may.
    void share_with_writers_of(const Handle& folder) const;

protected:
    /// Builds the error "cannot VERB PATH: strerror".
    [[nodiscard]] std::unexpected<Error> cannot(std::string_view verb, int error) const;
    /// Whether the handle stands for a file that does not exist. An empty handle does not.
    [[nodiscard]] bool is_missing() const { return opened_ && !valid(); }

private:
    struct Opened {
        Descriptor descriptor;
        std::string path;
        User user;
    };
    std::shared_ptr<const Opened> opened_;
};

// Turns the failure of a system call into an Error.

/// Builds the error "cannot WHAT: strerror". Its code is `disk_full` for ENOSPC and EDQUOT, and otherwise `io_failed`.
[[nodiscard]] std::unexpected<Error> io_failure(std::string_view what, int error);
[[nodiscard]] std::unexpected<Error> sync_failure(std::string_view what, int error);
/// Builds the `sync_failed` error for data that is missing from the disk despite a successful sync.
[[nodiscard]] std::unexpected<Error> not_stored(std::string_view what);

/// Returns the system's words for the error, such as "Permission denied", or else its cause.
[[nodiscard]] std::string reason_of(const Error& error);
/// Whether a hard link has failed because the file system has none, as on FAT and some network shares.
[[nodiscard]] bool lacks_links(const Error& error);

}  // namespace anel
