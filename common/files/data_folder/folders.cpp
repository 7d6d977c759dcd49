#include "common/files/data_folder/folders.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <mntent.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstring>
#include <format>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/mapped_page.hpp"
#include "common/files/io/mount_root.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/concat.hpp"

namespace anel {
namespace {

struct Unfit {
    long magic;
    const char* name;
};
/// Unsupported file systems. They either do not keep memory-mapped files consistent across mounts, or do not guarantee
/// durability after fsync. The numbers come from linux/magic.h or the file system's source. virtiofs identifies itself
/// as fuse, and fakeowner is used by Docker Desktop.
constexpr Unfit unfit[] = {
    {0x6969, "nfs"},          {0xff534d42, "cifs"},   {0xfe534d42, "smb2"},      {0x517b, "smb"},
    {0x65735546, "fuse"},     {0x01021997, "9p"},     {0x6a656a63, "fakeowner"}, {0x00c36400, "ceph"},
    {0x5346414f, "afs"},      {0x6b414653, "afs"},    {0x564c, "ncp"},           {0x73757245, "coda"},
    {0x47504653, "gpfs"},     {0x0bd00bd0, "lustre"}, {0x7461636f, "ocfs2"},     {0x01161970, "gfs2"},
    {0x20030528, "orangefs"}, {0x786f4256, "vboxsf"}, {0xbacbacbc, "vmhgfs"},
};

/// Returns the name of an unsupported file system type, or null for any other type.
const char* unfit_name(long magic) {
    const auto* found = std::ranges::find(unfit, static_cast<long>(magic & 0xffffffffL), &Unfit::magic);
    return found == std::end(unfit) ? nullptr : found->name;
}

Result<Folder> open_folder(const Folder& parent, const std::string& name) {
    return parent.open_folder(name, O_NOFOLLOW);
}

/// Rejects a ledger file or subfolder that is a mount point. Files cannot move between mounts, so a mounted output.txt
/// could never be rotated. Also, nodes that mount different parts would see different ledgers.
///
/// Symbolic links and special files are rejected too, because they would redirect the node's writes.
Result<void> check_part(const Folders& folders, const std::filesystem::path& part) {
    const auto reached = reachable(part);
    struct statx status{};
    // The code that opens the file reports any error.
    if (::statx(AT_FDCWD, reached.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &status) != 0) return {};
    if (is_mount_root(status)) {
        return unusable(std::format("{} is a separate mount, but a ledger must be on one mount", part.string()),
                        std::format("mount the whole folder {} instead", folders.path.string()));
    }
    if (S_ISREG(status.stx_mode) || S_ISDIR(status.stx_mode)) return {};
    return unusable(std::format("{} is {}, but a ledger may contain only regular files and folders", part.string(),
                                S_ISLNK(status.stx_mode) ? "a symbolic link" : "a special file"),
                    "move it away");
}

/// Returns false only if the table of mounts shows that nothing is mounted inside the folder.
bool may_contain_mounts(const std::filesystem::path& folder) {
    std::error_code failed;
    const auto prefix = (std::filesystem::canonical(reachable(folder), failed) / "").string();
    FILE* table = failed ? nullptr : ::setmntent("/proc/self/mounts", "r");
    if (table == nullptr) return true;
    mntent mount{};
    std::array<char, std::size_t{4} * PATH_MAX> line{};
    bool is_found = false;
    while (!is_found && ::getmntent_r(table, &mount, line.data(), line.size()) != nullptr)
        is_found = std::string_view{mount.mnt_dir}.starts_with(prefix);
    ::endmntent(table);
    return is_found;
}

/// Lists the entries of a folder that check_part() has to look at, which are all but the regular files on the folder's
/// own mount. Without mounts, this usually needs no system call for each of the many archives. Errors are ignored,
/// because the code that opens the folder reports them.
std::vector<std::string> unusual_names(const std::filesystem::path& folder, bool has_mounts) {
    std::vector<std::string> names;
    DIR* listing = ::opendir(reachable(folder).c_str());
    if (listing == nullptr) return names;
    while (const dirent* entry = ::readdir(listing)) {
        // Skip hidden names. Emacs, for example, creates a hidden symlink while a file is being edited.
        if (entry->d_name[0] == '.' || (entry->d_type == DT_REG && !has_mounts)) continue;
        struct statx status{};
        if (::statx(::dirfd(listing), entry->d_name, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &status) != 0) continue;
        if (!S_ISREG(status.stx_mode) || is_mount_root(status)) names.emplace_back(entry->d_name);
    }
    ::closedir(listing);
    return names;
}

/// Checks a file, or a folder with all that it contains.
Result<void> check_tree(const Folders& folders, const std::filesystem::path& part, bool has_mounts) {
    ANEL_TRY(check_part(folders, part));
    for (const auto& name : unusual_names(part, has_mounts)) ANEL_TRY(check_tree(folders, part / name, has_mounts));
    return {};
}

Result<void> check_parts(const Folders& folders) {
    const PermissionScope scope{folders.data.user()};
    const bool has_mounts = may_contain_mounts(folders.path);
    for (const auto& name : unusual_names(folders.path, has_mounts)) {
        if (name == "output.txt" || ::fnmatch("output.[0-9]*.txt?(.zst)", name.c_str(), FNM_EXTMATCH) == 0)
            ANEL_TRY(check_part(folders, folders.path / name));
    }
    return check_tree(folders, folders.path / ledger_folder, has_mounts);
}

/// Returns the ids of the visible processes that hold a lock on this file.
std::set<std::uint64_t> holders_of(const Handle& locked) {
    std::set<std::uint64_t> holders;
    const auto status = locked.status();
    if (!status) return holders;
    const std::string file =
        std::format("{:02x}:{:02x}:{}", ::major(status->device), ::minor(status->device), status->inode);
    std::ifstream locks{"/proc/locks"};
    // A line looks like "1: FLOCK  ADVISORY  READ 4711 08:01:131090 0 EOF". The process id (4711 here) is 0 if the
    // process is in another container.
    for (std::string line; std::getline(locks, line);) {
        std::istringstream fields{line};
        std::string number, kind, advisory, access, where;
        std::uint64_t process = 0;
        if (fields >> number >> kind >> advisory >> access >> process >> where && kind == "FLOCK" && where == file &&
            process != 0) {
            holders.insert(process);
        }
    }
    return holders;
}

std::string describe_holders(const Handle& locked) {
    const auto holders = holders_of(locked);
    return holders.empty() ? "in another container" : std::format("process {}", join(holders, ", "));
}

}  // namespace

std::unexpected<Error> unusable(std::string cause, Hint hint) {
    return failure(ErrorCode::folder_unusable, std::move(cause), std::move(hint));
}

bool is_on_share(const std::filesystem::path& path) {
    const PermissionScope scope{user_for(path)};
    struct statfs system{};
    return ::statfs(reachable(path).c_str(), &system) == 0 && unfit_name(static_cast<long>(system.f_type)) != nullptr;
}

Result<void> check_file_system_type(const Folders& folders, long magic) {
    const char* kind = unfit_name(magic);
    if (kind == nullptr) return {};
    return unusable(std::format("data folder {} is on {}, where shared memory mappings and fsync cannot be relied on",
                                folders.path.string(), kind),
                    "move it to a local file system (with Docker: a named volume)");
}

Result<void> check_fit_for_node(const Folders& folders, bool writes) {
    const auto type = folders.data.file_system_type();
    const auto volume = folders.data.volume();
    if (!type || !volume) return unusable((type ? volume.error() : type.error()).cause, "check that it is mounted");
    ANEL_TRY(check_file_system_type(folders, *type));
    if (writes && volume->is_read_only) return explain(folders, {}, EROFS);
    if (const auto writable = folders.data.check_access(".", W_OK | X_OK); writes && !writable)
        return explain(folders, writable.error(), writable.error().error_number);
    return check_parts(folders);
}

Result<void> share_folder_lock(const Handle& locked, const Folders& folders) {
    if (locked.lock(LockKind::shared) == Lock::busy) {
        return unusable(std::format("anel repair or migrate is running in {} ({})", folders.path.string(),
                                    describe_holders(locked)),
                        "try again when it has finished; if another program has locked the folder, stop that program");
    }
    // It is safe to continue if the file system does not support locks, because a repair refuses to run there.
    return {};
}

Result<void> take_exclusive_folder_lock(const Handle& locked, const Folders& folders) {
    const auto lock = locked.lock(LockKind::exclusive);
    if (lock == Lock::taken) return {};
    const std::string where = folders.path.string();
    if (lock == Lock::busy) {
        return unusable(
            std::format("a node, a repair or a migration is running in {} ({})", where, describe_holders(locked)),
            "stop all nodes first, including paused ones, and any other program that has locked the folder");
    }
    return unusable(
        std::format("cannot tell whether a node is running in {}: cannot lock it: {}", where, reason_of(lock.error())));
}

Result<Folder> make_folder(const Folders& folders, const Folder& parent, const std::string& name) {
    if (auto added = parent.add_folder(name); !added) {
        // Return `disk_full` unchanged, so that a running ring can wait for free space instead of exiting.
        if (added.error().code == ErrorCode::disk_full) return forward_error(added);
        return explain(folders, added.error(), added.error().error_number);
    }
    // Sync even if another node created the folder, because that node may not have synced it yet.
    ANEL_TRY(parent.sync());
    auto folder = open_folder(parent, name);
    if (folder && !folder->valid()) {
        return modified_externally(std::format("the folder {} was removed while it was being opened", name));
    }
    return folder;
}

Result<void> open_inner_folders(Folders& folders) {
    folders.anel = ANEL_TRY(open_folder(folders.data, ledger_folder));
    folders.journal = ANEL_TRY(open_folder(folders.anel, "journal"));
    folders.checkpoint = ANEL_TRY(open_folder(folders.anel, "checkpoint"));
    return {};
}

Result<void> void_unfinished_ledger(const Folders& folders) {
    const auto unfinished = ANEL_TRY(open_folder(folders.data, unfinished_ledger));
    if (!unfinished.valid()) return {};
    ANEL_TRY(unfinished.remove("ledger"));
    return unfinished.sync();
}

Result<void> try_file_system(const Folders& folders) {
    const auto lacks = [&](std::string_view what, const Error& error) -> Result<void> {
        if (error.error_number == ENOSPC || error.error_number == EDQUOT) return {};
        return unusable(std::format("the file system of {} cannot {} ({}), which the ledger needs",
                                    folders.path.string(), what, reason_of(error)),
                        "use a local ext4, xfs, btrfs or f2fs file system (with Docker: a named volume)");
    };
    auto trial = NewFile::create(folders.anel, {.kind = "probe"});
    if (const int error = trial ? 0 : trial.error().error_number; !trial) {
        const bool is_denied = error == EACCES || error == EPERM || error == EROFS;
        return is_denied ? explain(folders, {}, error) : lacks("make a file", trial.error());
    }
    const Bytes zeros(MappedPage::bytes);
    if (const auto reserved = trial->reserve({0, zeros.size()}); !reserved)
        return lacks("reserve space (fallocate with FALLOC_FL_KEEP_SIZE)", reserved.error());
    if (auto written = trial->append({zeros}); !written) {
        return written.error().code == ErrorCode::disk_full ? Result<void>{} : forward_error(written);
    }
    if (const auto synced = trial->sync(); !synced) return lacks("make a file durable (fsync)", synced.error());
    const std::string name = std::format("trial-{:016x}", env().random());
    if (const auto linked = folders.anel.link(*trial, name); !linked)
        return lacks("create a hard link (linkat)", linked.error());
    const auto again = folders.anel.open_file(name, O_RDWR).value_or(File{});
    folders.anel.try_remove(name);
    auto left = MappedPage::map(*trial, true);
    auto right = MappedPage::map(again, false);
    if (!left || !right) return lacks("create a shared file mapping (MAP_SHARED)", {.cause = std::strerror(ENODEV)});
    const std::uint64_t pattern = env().random();
    if (auto stored = left->store(0, pattern); !stored) {
        return {};  // a full disk makes the test inconclusive
    }
    std::array<std::byte, sizeof pattern> read{};
    auto got = again.read(read, 0);
    const auto present = trial->identity();
    const auto named = again.identity();
    if (!present || !named || !same_file(*present, *named)) {
        return lacks("identify hard links to the same file", {.cause = std::strerror(ENOTSUP)});
    }
    if (right->load(0) != pattern || !got || std::memcmp(read.data(), &pattern, sizeof pattern) != 0) {
        return lacks("keep shared mappings consistent between processes", {.cause = std::strerror(ENOTSUP)});
    }
    return {};
}

namespace {

/// Maps a uid or gid to its value on the host. The two differ in rootless containers and with `userns-remap`. Each line
/// of /proc/self/uid_map contains a range's first id in the container, its first id on the host, and its length.
std::uint64_t number_on_host(const char* map, std::uint64_t number) {
    std::ifstream lines{map};
    for (std::uint64_t here = 0, host = 0, count = 0; lines >> here >> host >> count;) {
        if (number >= here && number - here < count) return host + (number - here);
    }
    return number;
}

std::uint64_t user_on_host() { return number_on_host("/proc/self/uid_map", ::geteuid()); }
bool has_own_numbers() { return user_on_host() != ::geteuid(); }

/// Whether the file's owner is a host user that has no uid in this container. The kernel reports such users as 65534.
bool is_nobody(const struct stat& status) { return has_own_numbers() && status.st_uid == 65534; }
bool is_ours(const struct stat& status) { return status.st_uid == ::geteuid() && !is_nobody(status); }

/// Whether the owner and mode allow this process to write. The kernel may still deny access.
bool may_write(const struct stat& status) {
    const mode_t wanted = S_ISDIR(status.st_mode) ? 07 : 06;
    const bool in_group = !is_nobody(status) && (status.st_gid == ::getegid() || ::group_member(status.st_gid) != 0);
    const int class_of_user = is_ours(status) ? 6 : in_group ? 3 : 0;
    return ((status.st_mode >> class_of_user) & wanted) == wanted;
}

struct Part {
    std::string name;
    struct stat status{};
};

/// Returns the first file or folder of the ledger that this process cannot write to. The data folder is checked first.
std::optional<Part> closed_part(const std::filesystem::path& folder) {
    std::vector<std::filesystem::path> paths{folder, folder / "output.txt", folder / ".anel"};
    std::error_code ignored;  // if a folder cannot be listed, the check below reports that folder
    const auto skip = std::filesystem::directory_options::skip_permission_denied;
    const auto anel = reachable(folder / ".anel");
    for (std::filesystem::recursive_directory_iterator entry{anel, skip, ignored}, end; entry != end;
         entry.increment(ignored)) {
        paths.push_back(folder / ".anel" / entry->path().lexically_relative(anel));
    }
    for (const auto& path : paths) {
        Part part{path.string(), {}};
        if (::stat(reachable(path).c_str(), &part.status) == 0 && !may_write(part.status)) return part;
    }
    return std::nullopt;
}

/// The command that makes a folder writable for this process.
std::string command_to_open(const std::string& folder, const struct stat& owned) {
    if (is_ours(owned)) return std::format("chmod -R u+rwX {}", folder);
    const auto way = std::format("{}chown -R {}:{} {}", has_own_numbers() ? "on the host, " : "", user_on_host(),
                                 number_on_host("/proc/self/gid_map", ::getegid()), folder);
    // Never suggest running a node as the host's root, or as a user that does not exist in the container.
    if (is_nobody(owned) || (owned.st_uid == 0 && !has_own_numbers())) return way;
    return std::format("{}, or run every node as its owner (with Docker: --user {}:{})", way, owned.st_uid,
                       owned.st_gid);
}

std::unexpected<Error> not_allowed(const std::filesystem::path& folder) {
    const auto name = folder.string();
    struct stat status{};
    if (::stat(reachable(folder).c_str(), &status) != 0) {
        return unusable(
            std::format("data folder {} cannot be reached by uid {}", name, ::geteuid()),
            "a parent folder is not accessible to that user (chmod o+x), or SELinux denies access (give the volume "
            "the suffix :z)");
    }
    const auto closed = closed_part(folder);
    if (!closed) {
        return unusable(std::format("data folder {} cannot be written by uid {}, although its owner and mode allow it",
                                    name, ::geteuid()),
                        std::format("with SELinux, give the volume the suffix :z (-v FOLDER:{}:z)", name));
    }
    return unusable(std::format("{}{} (owner uid {}, mode {:o}) cannot be written by uid {}",
                                closed->name == name ? "data folder " : "", closed->name, closed->status.st_uid,
                                closed->status.st_mode & 07777U, ::geteuid()),
                    command_to_open(name, closed->status));
}

}  // namespace

std::unexpected<Error> explain(const Folders& folders, Error error, int error_number) {
    const PermissionScope scope{user_for(folders.path)};
    const auto name = "data folder " + folders.path.string();
    switch (error_number) {
        case EACCES:
        case EPERM: return not_allowed(folders.path);
        case EROFS: return unusable(name + " is mounted read-only", "mount it writable (only readers can use :ro)");
        case EDQUOT: return unusable(name + " has used up its disk quota", "raise the quota, or remove files");
        case ENOSPC:
            return folders.data.volume().value_or(VolumeStatus{}).lacks_inodes()
                       ? unusable(name + " is on a disk without free inodes", "remove files")
                       : unusable(name + " is on a full disk", "free some space");
        default: return std::unexpected{std::move(error)};
    }
}

}  // namespace anel
