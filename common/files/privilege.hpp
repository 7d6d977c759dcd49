// Prevents the owner of a data folder from gaining privileges through commands that root runs (docs/internals/decisions/0058).
//
// When a privileged process opens a data folder, it switches to the user who owns that folder (the "owner"). A thread
// regains the permissions of the user who ran the command (the "caller") only within an AsCaller scope. Symbolic links
// are never followed in folders that other users can modify.
//
// For example, root runs `anel backup /var/lib/anel /backups/monday`. The process becomes the user `anel` when it opens
// the ledger. It switches back to root only to create each backup file, and then writes to the open descriptor as
// `anel`.
//
// None of this applies in an unprivileged process, or without a PrivilegeGuard.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>

#include "common/base/result.hpp"

namespace anel {

/// Create one instance in main(). The destructor restores the process's original permissions.
class PrivilegeGuard {
public:
    PrivilegeGuard();
    PrivilegeGuard(const PrivilegeGuard&) = delete;
    PrivilegeGuard& operator=(const PrivilegeGuard&) = delete;
    ~PrivilegeGuard();
};

/// Switches to the ids of the ledger's owner, or of the folder's owner if there is no ledger. This affects only the
/// calling thread and threads that it starts later, so no other thread may be using files. The folder need not exist.
///
/// Opening a data folder calls this automatically. Call it yourself only if you need to access the path before then.
/// Fails with `folder_unusable` if the path contains another user's link, the ids cannot be switched, or another folder
/// was already entered.
[[nodiscard]] Result<void> enter_data_folder(const std::filesystem::path& folder);
[[nodiscard]] bool is_in_data_folder();
/// Reverts enter_data_folder().
void leave_data_folder();

/// Registers a target folder, such as a backup destination, which the command writes to with the caller's permissions.
/// The folder need not exist. Fails with `folder_unusable` if the path contains another user's link.
[[nodiscard]] Result<void> add_target_folder(const std::filesystem::path& folder);
/// Like add_target_folder(), for a single file that may be a link. Returns the resolved path.
/// Fails with `folder_unusable` if the path contains another user's link.
[[nodiscard]] Result<std::filesystem::path> add_target_file(const std::filesystem::path& file);

/// Sets this thread's permissions until the end of the scope. Scopes can be nested.
class PermissionScope {
public:
    PermissionScope(const PermissionScope&) = delete;
    PermissionScope& operator=(const PermissionScope&) = delete;
    ~PermissionScope();

protected:
    enum class Of { owner, caller };
    explicit PermissionScope(Of whom);

private:
    bool was_caller_;
};
/// Switches to the user who ran the command, in order to access files that they specified. Never open anything in the
/// data folder in this scope.
struct AsCaller : PermissionScope {
    AsCaller() : PermissionScope{Of::caller} {}
};
struct AsOwner : PermissionScope {
    AsOwner() : PermissionScope{Of::owner} {}
};
/// Acts as the user who ran the command if `folder` was registered with add_target_folder(), and as the data folder's
/// owner otherwise.
struct PermissionsFor : PermissionScope {
    explicit PermissionsFor(const std::filesystem::path& folder);
};
/// Calls `work` inside a PermissionsFor scope.
[[nodiscard]] auto with_permissions_for(const std::filesystem::path& folder, const auto& work) {
    const PermissionsFor permissions{folder};
    return work();
}
[[nodiscard]] auto as_caller(const auto& work) {
    const AsCaller caller;
    return work();
}
[[nodiscard]] auto as_owner(const auto& work) {
    const AsOwner owner;
    return work();
}

/// Converts a path inside the data folder or a target folder to /proc/self/fd/N/..., where N is that folder's
/// descriptor. This bypasses the parent folders, which the data folder's owner might be unable to access, or might
/// maliciously replace. Other paths are returned unchanged. open_at() and status_at() do this automatically.
[[nodiscard]] std::filesystem::path reachable(const std::filesystem::path& path);

/// The openat() wrapper behind open_at(). If other users can modify the data folder or a target folder, it refuses to
/// follow symlinks inside folders, and does not block on named pipes.
[[nodiscard]] int open_guarded(int folder, const char* name, int flags, mode_t mode);
/// Wraps mkdir(). If other users can modify the data folder or a target folder, it follows another user's symlink only
/// if that user also owns the destination.
[[nodiscard]] int mkdir_guarded(const std::filesystem::path& path, mode_t mode);
/// Whether open_guarded() refuses links.
[[nodiscard]] bool refuses_links();

/// Returns the folder's owner, provided that the same user owns a `ledger` file in it. The file proves that this is a
/// real ledger folder: an attacker could rename someone else's folder to `.anel`, but could not create a file that
/// belongs to that user.
[[nodiscard]] std::optional<uid_t> ledger_owner(int folder);

/// Call this before any thread starts.
void add_to_umask(mode_t permissions);
/// Tightens the umask so that users who cannot read the output cannot read new files either. Use this in commands that
/// copy messages to another folder.
void restrict_umask_to(const std::filesystem::path& data_folder);

}  // namespace anel
