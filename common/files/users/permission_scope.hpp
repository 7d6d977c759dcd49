// The switches and guarded system calls behind File and Folder. Features use those handles instead.
#pragma once

#include <sys/types.h>

#include <filesystem>

namespace anel {

// The two users as whom a privileged command acts (privilege.hpp).

enum class User {
    owner,   ///< owns the data folder
    caller,  ///< ran the command, and named its other files
};

/// Gives this thread a user's permissions until the end of the scope. Scopes can be nested, and keep errno.
class PermissionScope {
public:
    explicit PermissionScope(User user);
    PermissionScope(const PermissionScope&) = delete;
    PermissionScope& operator=(const PermissionScope&) = delete;
    ~PermissionScope();

private:
    User before_;
};

/// Returns the caller if the path is in a folder from add_target_folder(), and the data folder's owner otherwise.
[[nodiscard]] User user_for(const std::filesystem::path& path);

/// Converts a path inside the data folder or a target folder to /proc/self/fd/N/..., where N is that folder's
/// descriptor. This bypasses the parent folders, which the data folder's owner might be unable to access, or might
/// maliciously replace. Other paths are returned unchanged.
[[nodiscard]] std::filesystem::path reachable(const std::filesystem::path& path);

/// Wraps openat(). If other users can modify the data folder or a target folder, it refuses to follow symlinks inside
/// folders, and does not block on named pipes.
[[nodiscard]] int open_guarded(int folder, const char* name, int flags, mode_t mode);
/// Wraps mkdir(). If other users can modify the data folder or a target folder, it follows another user's symlink only
/// if that user also owns the destination.
[[nodiscard]] int mkdir_guarded(const std::filesystem::path& path, mode_t mode);
/// Whether open_guarded() refuses links.
[[nodiscard]] bool refuses_links();

}  // namespace anel
