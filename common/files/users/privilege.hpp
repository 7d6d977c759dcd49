// Prevents the owner of a data folder from gaining privileges through commands that root runs (docs/internals/decisions/0058).
//
// When a privileged process opens a data folder, it switches to the user who owns that folder (the "owner"). Only
// the handles of a target folder act as the user who ran the command (the "caller"). Symbolic links are never followed
// in folders that other users can modify.
//
// For example, root runs `anel backup /var/lib/anel /backups/monday`. The process becomes the user `anel` when it opens
// the ledger. It is root again only during each system call on a file of the backup.
//
// None of this applies in an unprivileged process, or without a PrivilegeGuard.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <functional>
#include <optional>

#include "common/base/result.hpp"
#include "common/files/io/handle.hpp"
#include "common/text/small_file.hpp"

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
Result<void> enter_data_folder(const std::filesystem::path& folder);
[[nodiscard]] bool is_in_data_folder();
/// Reverts enter_data_folder().
void leave_data_folder();

/// Registers a target folder, such as a backup destination, which the command writes to with the caller's permissions.
/// The folder need not exist. Fails with `folder_unusable` if the path contains another user's link.
Result<void> add_target_folder(const std::filesystem::path& folder);
/// Like add_target_folder(), for an existing copy of the data folder. If it has the same owner, it is used as that user,
/// until leave_data_folder().
Result<void> add_copy_folder(const std::filesystem::path& folder);
/// Like add_target_folder(), for a single file that may be a link. Returns the resolved path.
/// Fails with `folder_unusable` if the path contains another user's link.
Result<std::filesystem::path> add_target_file(const std::filesystem::path& file);

// These two use the caller's permissions. They are for files that the command line or the machine's settings name.

/// Follows links. Fails with `io_failed`.
Result<FileStatus> callers_file_status(const std::filesystem::path& path);
/// Fails like read_small_file().
Result<std::string> read_callers_file(const std::filesystem::path& path, std::size_t bytes_max = small_file_bytes_max);

/// Runs `job` with the caller's permissions. Threads that it starts keep them.
void as_caller(const std::function<void()>& job);

/// Returns the folder's owner, provided that the same user owns a `ledger` file in it. The file proves that this is a
/// real ledger folder: an attacker could rename someone else's folder to `.anel`, but could not create a file that
/// belongs to that user.
[[nodiscard]] std::optional<uid_t> ledger_owner(int folder);
/// Whether another user could have renamed this entry into its folder, to trick a privileged command into copying a
/// file that this user cannot read.
[[nodiscard]] bool may_be_planted(const Handle& entry, const Handle& folder);

/// Call this before any thread starts.
void add_to_umask(mode_t permissions);
/// Tightens the umask so that users who cannot read the output cannot read new files either. Use this in commands that
/// copy messages to another folder.
void restrict_umask_to(const std::filesystem::path& data_folder);

}  // namespace anel
