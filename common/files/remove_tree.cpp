#include "common/files/remove_tree.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/base/try.hpp"
#include "common/files/errors.hpp"
#include "common/files/files.hpp"
#include "common/files/folder.hpp"
#include "common/files/path_walk.hpp"
#include "common/files/privilege.hpp"

namespace anel {
namespace {

enum class Removal { everything, ledgers_only, empty_folders };

/// A copy gets its `ledger` file last, so an interrupted one is recognized by the folders that it gets first.
bool is_partial_ledger(int folder) {
    const auto has = [&](const char* name) {
        struct stat own{};
        struct stat inner{};
        return ::fstat(folder, &own) == 0 && ::fstatat(folder, name, &inner, AT_SYMLINK_NOFOLLOW) == 0 &&
               S_ISDIR(inner.st_mode) && inner.st_uid == own.st_uid;
    };
    return has("journal") && has("checkpoint");
}

Result<void> remove_entry(int parent, const std::filesystem::path& path, Removal removal) {
    const auto name = path.filename();
    const Descriptor folder{::openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
    if (folder.valid()) {
        if (removal == Removal::ledgers_only)
            removal = ledger_owner(folder.get()) || is_partial_ledger(folder.get()) ? Removal::everything
                                                                                    : Removal::empty_folders;
        auto names = ANEL_TRY(list_names(folder.get(), path.native()));
        // Delete the `ledger` file last, so that if we are interrupted, a retry still recognizes this as a ledger
        // folder.
        std::ranges::partition(names, [](const auto& one) { return one != "ledger"; });
        for (const auto& one : names) ANEL_TRY(remove_entry(folder.get(), path / one, removal));
    } else if (removal == Removal::empty_folders) {
        return tl::unexpected{Error{ErrorCode::io_failed,
                                    path.string() + " was not removed, because it is not part of a ledger",
                                    "inspect it, then move or remove it yourself", ENOTEMPTY}};
    }
    if (::unlinkat(parent, name.c_str(), folder.valid() ? AT_REMOVEDIR : 0) == 0 || errno == ENOENT) return {};
    return io_failure("remove " + path.string(), errno);
}

}  // namespace

Result<void> remove_tree(const std::filesystem::path& parent, const std::string& name) {
    const Descriptor folder{open_at(AT_FDCWD, parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    struct stat status{};
    if (!folder.valid() || ::fstat(folder.get(), &status) != 0) return io_failure("open " + parent.string(), errno);
    const bool is_owner = status.st_uid == ::geteuid() && status.st_uid != 0;
    const bool is_trusted = !refuses_links() || is_owner || !is_writable_by_others(status);
    return remove_entry(folder.get(), parent / name, is_trusted ? Removal::everything : Removal::ledgers_only);
}

}  // namespace anel
