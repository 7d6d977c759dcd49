#include "common/files/data_folder/remove_tree.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/base/try.hpp"
#include "common/files/users/path_walk.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/privilege.hpp"

namespace anel {
namespace {

enum class Removal { everything, ledgers_only, empty_folders };

/// A copy gets its `ledger` file last, so an interrupted one is recognized by the folders that it gets first.
bool is_partial_ledger(const Folder& folder) {
    const auto has = [&](const char* name) {
        const auto own = folder.status();
        const auto inner = folder.find(name, AT_SYMLINK_NOFOLLOW);
        return own && inner && inner->is_folder() && inner->owner == own->owner;
    };
    return has("journal") && has("checkpoint");
}

Result<void> remove_entry(const Folder& parent, const std::string& name, Removal removal) {
    const auto folder = parent.open_folder(name, O_NOFOLLOW).value_or(Folder{});
    if (!folder.valid()) {
        if (removal != Removal::empty_folders) return parent.remove(name).transform([](bool) {});
        return std::unexpected{Error{ErrorCode::io_failed,
                                     parent.path_of(name) + " was not removed, because it is not part of a ledger",
                                     "inspect it, then move or remove it yourself", ENOTEMPTY}};
    }
    if (removal == Removal::ledgers_only)
        removal = ledger_owner(folder.fd()) || is_partial_ledger(folder) ? Removal::everything : Removal::empty_folders;
    auto names = ANEL_TRY(folder.names());
    // Delete the `ledger` file last, so that if we are interrupted, a retry still recognizes this as a ledger folder.
    std::ranges::partition(names, [](const auto& one) { return one != "ledger"; });
    for (const auto& one : names) ANEL_TRY(remove_entry(folder, one, removal));
    const auto removed = parent.remove_empty_folder(name);
    return removed || removed.error().error_number != ENOENT ? removed : Result<void>{};
}

}  // namespace

Result<void> remove_tree(const Folder& parent, const std::string& name) {
    const PermissionScope scope{parent.user()};
    struct stat status{};
    if (::fstat(parent.fd(), &status) != 0) return io_failure("stat " + parent.path(), errno);
    const bool is_owner = status.st_uid == ::geteuid() && status.st_uid != 0;
    const bool is_trusted = !refuses_links() || is_owner || !is_writable_by_others(status);
    return remove_entry(parent, name, is_trusted ? Removal::everything : Removal::ledgers_only);
}

}  // namespace anel
