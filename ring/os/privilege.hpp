// Keeps root from doing for the owner of a data folder what that user could not do (docs/decisions/0058).
//
// A privileged process that enters a data folder takes the ids of its owner, for everything that it does from then on.
// Only in the scope of an AsCaller does a thread have its own rights again. And in folders that others can change, no
// symbolic link is followed.
//
// For example, root runs `anel backup /var/lib/anel /backups/monday`. The process becomes the user `anel` when it opens
// the ledger. Each file of the copy is created as root, and filled through its descriptor.
//
// All of this does nothing in a process without privileges, or without a PrivilegeGuard.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>

#include "common/result.hpp"

namespace anel {

/// A program has one, in main(). Its end gives the process its own rights back.
class PrivilegeGuard {
public:
    PrivilegeGuard();
    PrivilegeGuard(const PrivilegeGuard&) = delete;
    PrivilegeGuard& operator=(const PrivilegeGuard&) = delete;
    ~PrivilegeGuard();
};

/// Takes the ids of the folder's owner. That is the owner of its ledger, if it has one. Only this thread and those that
/// it starts later get them, so no other thread may be using files. The folder may be missing.
///
/// Opening a data folder calls this. So a command has to call it only if it uses the folder's path before that.
/// `folder_unusable`: the path has another user's link, the ids cannot be taken, or another folder was entered before.
[[nodiscard]] Result<void> enter_data_folder(const std::filesystem::path& folder);
[[nodiscard]] bool is_in_data_folder();
/// Undoes that.
void leave_data_folder();

/// Announces a folder outside the data folder in which a command writes with the caller's rights. It may be missing.
/// `folder_unusable`: the path has another user's link.
[[nodiscard]] Result<void> add_target_folder(const std::filesystem::path& folder);
/// The same for one file, whose name may be a link. @return the path of the file itself
[[nodiscard]] Result<std::filesystem::path> add_target_file(const std::filesystem::path& file);

/// Sets the rights of this thread until the end of the scope. They may be nested.
class RightsScope {
public:
    RightsScope(const RightsScope&) = delete;
    RightsScope& operator=(const RightsScope&) = delete;
    ~RightsScope();

protected:
    enum class Of { owner, caller };
    explicit RightsScope(Of whom);

private:
    bool was_caller_;
};
/// For files that the caller has named. Nothing in the data folder may be opened in this scope.
struct AsCaller : RightsScope {
    AsCaller() : RightsScope{Of::caller} {}
};
struct AsOwner : RightsScope {
    AsOwner() : RightsScope{Of::owner} {}
};
/// The caller's rights if the folder is a target, and else the owner's.
struct RightsFor : RightsScope {
    explicit RightsFor(const std::filesystem::path& folder);
};
/// Calls `work` in such a scope.
[[nodiscard]] auto with_rights_for(const std::filesystem::path& folder, const auto& work) {
    const RightsFor rights{folder};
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

/// The path to give to the system for one that begins with the name of the data folder or of a target. It leads through
/// a descriptor of that folder, because the owner may be unable to pass the folders above, or able to replace them.
/// Other paths stay as they are. open_at() and status_at() do this themselves.
[[nodiscard]] std::filesystem::path reachable(const std::filesystem::path& path);

/// openat(), for open_at(). Once a guarded folder is known, it follows no link below a folder, and waits for no pipe.
[[nodiscard]] int open_guarded(int folder, const char* name, int flags, mode_t mode);
/// mkdir(). Once a guarded folder is known, another user's link in the path may lead only to what that user owns.
[[nodiscard]] int mkdir_guarded(const std::filesystem::path& path, mode_t mode);
/// Whether open_guarded() refuses links.
[[nodiscard]] bool refuses_links();

/// The uid of this open folder, such as `.anel`, if it holds a ledger of the same user. The owner of a data folder can
/// give any folder in it that name, but cannot put another user's ledger into it.
[[nodiscard]] std::optional<uid_t> ledger_owner(int folder);

/// Closes the files that this process creates from now on to those who cannot read the data folder's output.
/// For commands that copy messages to another folder.
void restrict_umask_to(const std::filesystem::path& data_folder);

}  // namespace anel
