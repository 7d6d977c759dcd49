#include "common/files/data_folder/power_cut_risk.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <format>
#include <fstream>
#include "common/files/users/permission_scope.hpp"

#include "common/base/descriptor.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

/// Returns an empty string if there is no such line.
std::string line_that_begins(const std::string& path, const std::string& prefix) {
    std::ifstream file{path};
    for (std::string line; std::getline(file, line);) {
        if (line.starts_with(prefix)) return line;
    }
    return {};
}

/// Returns the comma-separated mount options of the folder's file system, or an empty string if they are unknown.
std::string mount_options(const std::filesystem::path& folder) {
    // Look up the mount by its id. Matching by path fails with symlinks and bind mounts, and a file's device number can
    // differ from that of its mount.
    const Descriptor opened{::open(folder.c_str(), O_PATH | O_CLOEXEC)};
    const auto id = line_that_begins(std::format("/proc/self/fdinfo/{}", opened.get()), "mnt_id:");
    if (id.empty()) return {};
    const auto mount = line_that_begins("/proc/self/mountinfo", id.substr(id.rfind('\t') + 1) + ' ');
    return mount.substr(mount.rfind(' ') + 1);
}

/// With these options a sync does nothing (overlayfs), or leaves the data in the disk's cache (ext4, btrfs, f2fs).
bool disables_syncs(std::string_view option) {
    return option == "volatile" || option == "fsync=volatile" || option == "nobarrier" || option == "barrier=0" ||
           option == "fsync_mode=nobarrier";
}

std::string option_risk(const std::filesystem::path& folder, std::string_view option) {
    return std::format(
        "{} is on a file system with the option {}, so a power cut can lose acked messages: move it to another file "
        "system, such as a container's volume, or remount the current one without the option",
        folder.string(), option);
}

}  // namespace

std::string power_cut_risk(const std::filesystem::path& folder) {
    struct statfs system{};
    struct stat status{};
    const auto path = reachable(folder);
    if (::statfs(path.c_str(), &system) != 0 || ::stat(path.c_str(), &status) != 0) return {};
    if (system.f_type == TMPFS_MAGIC) {
        return std::format("{} is in memory, so acked messages are lost on reboot: move it to a disk", folder.string());
    }
    const auto options = mount_options(folder);
    for (std::string_view rest = options; !rest.empty();) {
        if (const auto option = take_until(',', rest); disables_syncs(option)) return option_risk(folder, option);
    }
    if (system.f_type != EXT4_SUPER_MAGIC) return {};
    std::error_code unknown;
    const auto number = std::format("/sys/dev/block/{}:{}", ::major(status.st_dev), ::minor(status.st_dev));
    const auto device = std::filesystem::read_symlink(number, unknown).filename().string();
    const auto risk = [&](std::string_view kind, std::string_view change) {
        return std::format(
            "{} is on ext4 {}, so a power cut can lose acked messages: move it to another file system, or unmount the "
            "current one and run tune2fs {} /dev/{}",
            folder.string(), kind, change, device);
    };
    std::string field;
    std::ifstream{std::format("/sys/fs/ext4/{}/journal_task", device)} >> field;
    if (field == "<none>") return risk("without a journal", "-O has_journal");
    // The mount table omits options that were set as defaults with `tune2fs -o`, so check ext4's own list too.
    if (!line_that_begins(std::format("/proc/fs/ext4/{}/options", device), "nobarrier").empty()) {
        return risk("with nobarrier as its default", "-o ^nobarrier");
    }
    // Only root can read ext4's feature flags, so detect fast_commit from its statistics instead. They look like "fc
    // stats: 3 commits 1 ineligible".
    std::uint64_t fast = 0;
    std::uint64_t slow = 0;
    std::ifstream{std::format("/proc/fs/ext4/{}/fc_info", device)} >> field >> field >> fast >> field >> slow;
    return fast + slow > 0 ? risk("with fast_commit", "-O ^fast_commit") : "";
}

}  // namespace anel
