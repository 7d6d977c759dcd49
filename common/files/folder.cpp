#include "common/files/folder.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <vector>

#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/folder_errors.hpp"
#include "common/files/folder_version.hpp"
#include "common/files/mapped_page.hpp"
#include "common/files/privilege.hpp"

namespace anel {
namespace {

constexpr unsigned mount_root = 0x2000;  ///< STATX_ATTR_MOUNT_ROOT, which headers before Linux 5.8 lack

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

Result<Descriptor> open_folder(int parent, const char* name) {
    const int fd = open_at(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && errno == EACCES) return open_failure(parent, name, errno);
    if (fd < 0 && errno != ENOENT) return io_failure(fmt::format("open the folder {}", name), errno);
    return Descriptor{fd};
}

/// Rejects a ledger file or subfolder that is a mount point. Files cannot move between mounts, so a mounted output.txt
/// could never be rotated. Also, nodes that mount different parts would see different ledgers.
///
/// Symbolic links and special files are rejected too, because they would redirect the node's writes.
Result<void> check_part(const Folders& folders, const std::filesystem::path& part) {
    const auto reached = reachable(part);
    if (is_mount(AT_FDCWD, reached.string())) {
        return unusable(fmt::format("{} is a separate mount, but a ledger must be on one mount", part.string()),
                        fmt::format("mount the whole folder {} instead", folders.path.string()));
    }
    std::error_code problem;  // ignored, because the code that opens the file reports any error
    const auto status = std::filesystem::symlink_status(reached, problem);
    if (!std::filesystem::exists(status) || is_regular_file(status) || is_directory(status)) return {};
    return unusable(fmt::format("{} is {}, but a ledger may contain only regular files and folders", part.string(),
                                is_symlink(status) ? "a symbolic link" : "a special file"),
                    "move it away");
}

/// Lists the entries of a folder that check_part() has to look at, which are all but the regular files on the folder's
/// own mount. This takes one system call for each entry, which matters with many archives. Errors are ignored, because
/// the code that opens the folder reports them.
std::vector<std::string> unusual_names(const std::filesystem::path& folder) {
    std::vector<std::string> names;
    DIR* listing = ::opendir(reachable(folder).c_str());
    if (listing == nullptr) return names;
    while (const dirent* entry = ::readdir(listing)) {
        // Skip hidden names. Emacs, for example, creates a hidden symlink while a file is being edited.
        if (entry->d_name[0] == '.') continue;
        struct statx status{};
        if (::statx(::dirfd(listing), entry->d_name, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &status) != 0) continue;
        if (!S_ISREG(status.stx_mode) || (status.stx_attributes & mount_root) != 0) names.emplace_back(entry->d_name);
    }
    ::closedir(listing);
    return names;
}

/// Checks a file, or a folder with all that it contains.
Result<void> check_tree(const Folders& folders, const std::filesystem::path& part) {
    ANEL_TRY(check_part(folders, part));
    for (const auto& name : unusual_names(part)) ANEL_TRY(check_tree(folders, part / name));
    return {};
}

Result<void> check_parts(const Folders& folders) {
    for (const auto& name : unusual_names(folders.path)) {  // output.txt, or a rotated one such as output.000001.txt
        if (name == "output.txt" || ::fnmatch("output.[0-9]*.txt?(.zst)", name.c_str(), FNM_EXTMATCH) == 0)
            ANEL_TRY(check_part(folders, folders.path / name));
    }
    return check_tree(folders, folders.path / ledger_folder);
}

}  // namespace

tl::unexpected<Error> unusable(std::string cause, Hint hint) {
    return failure(ErrorCode::folder_unusable, std::move(cause), std::move(hint));
}

bool is_mount(int folder, const std::string& name) {
    struct statx status{};
    return ::statx(folder, name.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &status) == 0 &&
           (status.stx_attributes & mount_root) != 0;
}

bool is_on_share(const std::filesystem::path& path) {
    struct statfs system{};
    return ::statfs(reachable(path).c_str(), &system) == 0 && unfit_name(static_cast<long>(system.f_type)) != nullptr;
}

Result<Folders> open_data_folder(const std::filesystem::path& path, std::optional<long> magic, OldLedger old_ledger) {
    ANEL_TRY(enter_data_folder(path));
    const std::string name = path.string();
    Folders folders{.path = path, .data = {}, .anel = {}, .journal = {}, .checkpoint = {}};
    const int fd = open_at(AT_FDCWD, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        switch (errno) {
            case ENOENT:
                return unusable(fmt::format("data folder {} is missing: create it, or specify another folder", name));
            case ENOTDIR:
                return unusable(fmt::format("data folder {} is not a folder", name), "specify a folder instead");
            case EACCES: return explain(folders, {}, EACCES);
            default:
                return unusable(fmt::format("cannot open data folder {}: {}", name, std::strerror(errno)),
                                "check its path and its disk");
        }
    }
    folders.data = Descriptor{fd};
    struct statfs system{};
    struct statvfs mount{};
    if (::fstatfs(fd, &system) != 0 || ::fstatvfs(fd, &mount) != 0) {
        return unusable(fmt::format("cannot stat the file system of {}: {}", name, std::strerror(errno)),
                        "check that it is mounted");
    }
    if (const char* kind = unfit_name(magic.value_or(static_cast<long>(system.f_type)))) {
        return unusable(
            fmt::format("data folder {} is on {}, where shared memory mappings and fsync cannot be relied on", name,
                        kind),
            "move it to a local file system (with Docker: a named volume)");
    }
    if (old_ledger == OldLedger::refuse || !old_format_of(folders)) ANEL_TRY(check_folder_version(folders));
    if (status_at(fd, mirror_state_name)) {
        return unusable(
            fmt::format("{} is the target of anel mirror, not a data folder", name),
            fmt::format("specify another folder, or stop the mirror and remove {}/{}", name, mirror_state_name));
    }
    if ((mount.f_flag & ST_RDONLY) != 0) return explain(folders, {}, EROFS);
    if (::faccessat(fd, ".", W_OK | X_OK, AT_EACCESS) != 0) return explain(folders, {}, errno);
    ANEL_TRY(check_parts(folders));
    return folders;
}

Result<Folders> open_folder_to_read(const std::filesystem::path& path) {
    ANEL_TRY(enter_data_folder(path));
    Folders folders{.path = path, .data = {}, .anel = {}, .journal = {}, .checkpoint = {}};
    folders.data = Descriptor{open_at(AT_FDCWD, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!folders.data.valid()) {
        return unusable(fmt::format("cannot open folder {}: {}", path.string(), std::strerror(errno)));
    }
    return folders;
}

Result<Descriptor> make_folder(const Folders& folders, int parent, const char* name) {
    const bool made = sys::make_folder(parent, name, 0777) == 0;
    if (!made && errno != EEXIST) {
        const int error = errno;
        auto failed = io_failure(fmt::format("create the folder {}", name), error);
        // Return `disk_full` unchanged, so that a running ring can wait for free space instead of exiting.
        if (failed.value().code == ErrorCode::disk_full) return failed;
        return explain(folders, failed.value(), error);
    }
    // Sync even if another node created the folder, because that node may not have synced it yet.
    ANEL_TRY(fsync_folder(parent, name));
    auto fd = open_folder(parent, name);
    if (fd && !fd->valid()) {
        return modified_externally(fmt::format("the folder {} was removed while it was being opened", name));
    }
    return fd;
}

Result<void> make_inner_folders(Folders& folders, const char* name) {
    folders.anel = ANEL_TRY(make_folder(folders, folders.data.get(), name));
    folders.journal = ANEL_TRY(make_folder(folders, folders.anel.get(), "journal"));
    folders.checkpoint = ANEL_TRY(make_folder(folders, folders.anel.get(), "checkpoint"));
    return {};
}

Result<bool> open_inner_folders(Folders& folders) {
    auto anel = ANEL_TRY(open_folder(folders.data.get(), ledger_folder));
    if (!anel.valid()) return false;
    folders.anel = std::move(anel);
    for (const auto& [into, name] : {std::pair{&folders.journal, "journal"}, {&folders.checkpoint, "checkpoint"}}) {
        *into = ANEL_TRY(open_folder(folders.anel.get(), name));
    }
    return true;
}

Result<void> void_unfinished_ledger(const Folders& folders) {
    const auto unfinished = ANEL_TRY(open_folder(folders.data.get(), unfinished_ledger));
    if (!unfinished.valid()) return {};
    ANEL_TRY(remove_file(unfinished.get(), "ledger", unfinished_ledger));
    return fsync_folder(unfinished.get(), unfinished_ledger);
}

Result<void> try_file_system(const Folders& folders) {
    const auto lacks = [&](std::string_view what, int error) -> Result<void> {
        if (error == ENOSPC || error == EDQUOT) return {};
        return unusable(fmt::format("the file system of {} cannot {} ({}), which the ledger needs",
                                    folders.path.string(), what, std::strerror(error)),
                        "use a local ext4, xfs, btrfs or f2fs file system (with Docker: a named volume)");
    };
    auto trial = NewFile::create(folders.anel.get(), {.kind = "probe", .what = "a trial file"});
    if (!trial) {
        if (errno == EACCES || errno == EPERM || errno == EROFS) {
            return explain(folders, {}, errno);
        }
        return lacks("make a file", errno);
    }
    const int fd = trial->fd();
    const Bytes zeros(MappedPage::bytes);
    if (sys::reserve(fd, 0, static_cast<off_t>(zeros.size())) != 0) {
        return lacks("reserve space (fallocate with FALLOC_FL_KEEP_SIZE)", errno);
    }
    if (auto written = trial->append({zeros}); !written) {
        return written.error().code == ErrorCode::disk_full ? Result<void>{} : forward_error(written);
    }
    if (sys::fsync(fd) != 0) return lacks("make a file durable (fsync)", errno);
    const std::string name = fmt::format("trial-{:016x}", env().random());
    if (sys::link(fd, folders.anel.get(), name.c_str()) != 0) return lacks("create a hard link (linkat)", errno);
    const Descriptor again{open_at(folders.anel.get(), name.c_str(), O_RDWR | O_CLOEXEC, 0)};
    sys::unlink(folders.anel.get(), name.c_str());
    auto left = MappedPage::map(fd, true, "a trial file");
    auto right = MappedPage::map(again.get(), false, "a trial file");
    if (!left || !right) return lacks("create a shared file mapping (MAP_SHARED)", ENODEV);
    const std::uint64_t pattern = env().random();
    if (auto stored = left->store(0, pattern); !stored) {
        return {};  // a full disk makes the test inconclusive
    }
    std::array<std::byte, sizeof pattern> read{};
    auto got = read_at(again.get(), read, 0, "a trial file");
    const auto present = identity_of(fd, "a trial file");
    const auto named = identity_of(again.get(), "a trial file");
    if (!present || !named || !same_file(*present, *named)) {
        return lacks("identify hard links to the same file", ENOTSUP);
    }
    if (right->load(0) != pattern || !got || std::memcmp(read.data(), &pattern, sizeof pattern) != 0) {
        return lacks("keep shared mappings consistent between processes", ENOTSUP);
    }
    return {};
}

}  // namespace anel
