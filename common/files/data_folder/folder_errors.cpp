#include "common/files/data_folder/folder_errors.hpp"

#include <grp.h>
#include <unistd.h>

#include <cerrno>
#include <format>
#include <fstream>
#include "common/files/users/permission_scope.hpp"

namespace anel {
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
