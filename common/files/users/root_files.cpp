#include "common/files/users/root_files.hpp"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>

#include "common/files/data_folder/folders.hpp"
#include "common/files/users/path_walk.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/privilege.hpp"

namespace anel {
namespace {

/// @param may_chown  whether the file can be chowned without the risk of exposing data that is not the ring's
using Visit = std::function<void(int file, const struct stat& owner, bool may_chown)>;

bool is_closed_to_others(const struct stat& folder) {
    return folder.st_uid == 0 && (folder.st_mode & (folder.st_gid == 0 ? S_IWOTH : S_IWOTH | S_IWGRP)) == 0;
}

/// Whether fs.protected_hardlinks is enabled. Without it, link counts cannot be trusted: an attacker could hard-link
/// /etc/passwd into the folder, and delete the link just before we check the count.
bool are_hard_links_protected() {
    int value = 1;
    std::ifstream{"/proc/sys/fs/protected_hardlinks"} >> value;
    return value != 0;
}

/// The entry can be of any type.
Folder open_entry(int folder, const std::string& name) {
    return {Descriptor{::openat(folder, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)}, name, User::caller};
}

struct Visitor {
    struct stat owner{};
    const Visit& visit;
    bool trusts_link_count = are_hard_links_protected();

    /// Walks the tree, visiting each folder after its contents. If a folder were chowned first, its new owner could
    /// swap its entries during the walk.
    /// @param is_restored  root restored this entry as part of a ledger
    void walk(const Folder& entry, const struct stat& parent, bool is_restored) const {
        const int file = entry.fd();
        struct stat status{};
        if (::fstat(file, &status) != 0) return;
        const bool is_folder = S_ISDIR(status.st_mode);
        const mode_t open_to_all = is_folder ? S_IROTH | S_IXOTH : S_IROTH;
        const bool may_chown = is_restored || (status.st_mode & open_to_all) == open_to_all;
        if (is_folder && (status.st_uid != 0 || may_chown)) {
            for (const auto& name : entry.names().value_or(std::vector<std::string>{}))
                walk(open_entry(file, name), status, is_restored && is_closed_to_others(status));
        }
        if (status.st_uid != 0 || !(is_folder || (S_ISREG(status.st_mode) && status.st_nlink == 1))) return;
        visit(file, owner, may_chown && (is_folder || trusts_link_count || is_closed_to_others(parent)));
    }
};

void visit_root_files(const RingFiles& ring, const Visit& visit) {
    const PermissionScope caller{User::caller};  // safe even as root, because the code below never reads file contents
    const int data = ring.data.fd();
    struct stat top{};
    if (::fstat(data, &top) != 0) return;
    Visitor visitor{top, visit};
    if (top.st_uid == 0) {  // for example, a backup that root moved into place
        const auto* heir = ring.heir();
        const auto* user = heir == nullptr ? nullptr : ::getpwnam(heir);
        if (user == nullptr || PathWalk{ring.data.path()}.is_redirectable()) return;
        visitor.owner.st_uid = user->pw_uid;
        visitor.owner.st_gid = user->pw_gid;
    }
    const auto ledger = open_entry(data, ledger_folder);
    struct stat inner{};
    const bool has_restored_ledger = ledger_owner(ledger.fd()) == 0U && ::fstat(ledger.fd(), &inner) == 0;
    for (const auto& name : open_entry(data, ".").names().value_or(std::vector<std::string>{})) {
        if (!ring.is_of_ring(name)) continue;
        const auto entry = open_entry(data, name);
        struct stat status{};
        const bool is_folder = ::fstat(entry.fd(), &status) == 0 && S_ISDIR(status.st_mode);
        // Output that was restored with the ledger is closed to other users, but open to the ledger's group.
        const bool came_with_ledger =
            is_folder ? name == ledger_folder && ledger_owner(entry.fd()) == 0U
                      : has_restored_ledger && status.st_gid == inner.st_gid && (status.st_mode & S_IRGRP) != 0;
        const bool is_restored = is_closed_to_others(top) || came_with_ledger;
        // The folder's owner can rename any entry to look like a ring file, so skip all folders except the ledger.
        if (is_folder && !is_restored && (name != ledger_folder || status.st_uid == 0)) continue;
        visitor.walk(entry, top, is_restored);
    }
    if (top.st_uid == 0) visit(data, visitor.owner, true);
}

}  // namespace

FilesOfRoot count_root_files(const RingFiles& ring) {
    FilesOfRoot files;
    visit_root_files(ring, [&](int, const struct stat&, bool may_chown) {
        ++files.count;
        if (!may_chown) ++files.kept;
    });
    return files;
}

std::size_t chown_root_files(const RingFiles& ring) {
    std::size_t count = 0;
    visit_root_files(ring, [&](int file, const struct stat& owner, bool may_chown) {
        if (may_chown && ::fchownat(file, "", owner.st_uid, owner.st_gid, AT_EMPTY_PATH) == 0) ++count;
    });

    return count;
}

}  // namespace anel
