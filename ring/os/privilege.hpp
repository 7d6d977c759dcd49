// Prevents the owner of a data folder from gaining privileges through commands that root runs (docs/decisions/0058).
//
// A privileged process that enters a data folder switches to the ids of the folder's owner. A thread regains the
// caller's permissions only within an AsCaller scope. Symbolic links are never followed in folders that other users can
// modify.
//
// For example, root runs `anel backup /var/lib/anel /backups/monday`. The process becomes the user `anel` when it opens
// the ledger. Each file of the backup is created as root, and filled through its descriptor.
//
// None of this applies in an unprivileged process, or without a PrivilegeGuard.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>

#include "common/result.hpp"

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
/// Opening a data folder does this automatically, so call it only to use the path earlier. Fails with `folder_unusable`
/// if the path contains another user's link, the ids cannot be switched, or another folder was already entered.
[[nodiscard]] Result<void> enter_data_folder(const std::filesystem::path& folder);
[[nodiscard]] bool is_in_data_folder();
/// Reverts enter_data_folder().
void leave_data_folder();

/// Registers a folder outside the data folder that a command writes with the caller's permissions. The folder need not
/// exist. Fails with `folder_unusable` if the path contains another user's link.
[[nodiscard]] Result<void> add_target_folder(const std::filesystem::path& folder);
/// Like add_target_folder(), for a single file that may be a link. Returns the resolved path.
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
/// Use this for files that the caller specified. Never open anything in the data folder in this scope.
struct AsCaller : PermissionScope {
    AsCaller() : PermissionScope{Of::caller} {}
};
struct AsOwner : PermissionScope {
    AsOwner() : PermissionScope{Of::owner} {}
};
/// Uses the caller's permissions for a target folder, and otherwise the owner's.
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

/// Rewrites a path inside the data folder or a target to go through that folder's descriptor. This is needed because
/// the owner may be unable to traverse the parent folders, or may be able to replace them. Other paths are returned
/// unchanged. open_at() and status_at() do this automatically.
[[nodiscard]] std::filesystem::path reachable(const std::filesystem::path& path);

/// The openat() wrapper behind open_at(). If other users can modify a registered folder, this function neither follows
/// links inside a folder nor blocks on pipes.
[[nodiscard]] int open_guarded(int folder, const char* name, int flags, mode_t mode);
/// Wraps mkdir(). If other users can modify a registered folder, another user's link in the path may point only to that
/// user's files.
[[nodiscard]] int mkdir_guarded(const std::filesystem::path& path, mode_t mode);
/// Whether open_guarded() refuses links.
[[nodiscard]] bool refuses_links();

/// Returns the folder's uid if it contains a ledger owned by the same user. The owner of a data folder can rename any
/// subfolder to `.anel`, but cannot put another user's ledger into it.
[[nodiscard]] std::optional<uid_t> ledger_owner(int folder);

/// Tightens the umask so that users who cannot read the output cannot read new files either. Use this in commands that
/// copy messages to another folder.
void restrict_umask_to(const std::filesystem::path& data_folder);

}  // namespace anel
