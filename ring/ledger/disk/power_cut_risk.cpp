#include "ring/ledger/disk/power_cut_risk.hpp"

#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <fstream>

namespace anel {

std::string power_cut_risk(const std::filesystem::path& folder) {
    struct statfs system {};
    struct stat status {};
    if (::statfs(folder.c_str(), &system) != 0 || ::stat(folder.c_str(), &status) != 0) return {};
    if (system.f_type == TMPFS_MAGIC) {
        return fmt::format("{} is in memory, so acked messages are lost at a reboot: put it on a disk",
                           folder.string());
    }
    if (system.f_type != EXT4_SUPER_MAGIC) return {};
    std::error_code unknown;
    const auto number = fmt::format("/sys/dev/block/{}:{}", ::major(status.st_dev), ::minor(status.st_dev));
    const auto device = std::filesystem::read_symlink(number, unknown).filename().string();
    const auto risk = [&](std::string_view kind, std::string_view change) {
        return fmt::format(
            "{} is on ext4 {}, so a power cut can lose acked messages: move it to another file system, or unmount that "
            "one and run tune2fs -O {} /dev/{}",
            folder.string(), kind, change, device);
    };
    std::string word;
    std::ifstream{fmt::format("/sys/fs/ext4/{}/journal_task", device)} >> word;
    if (word == "<none>") return risk("without a journal", "has_journal");
    // Only root can read the features. But with this one each sync is counted: "fc stats: 3 commits 1 ineligible".
    std::uint64_t fast = 0;
    std::uint64_t slow = 0;
    std::ifstream{fmt::format("/proc/fs/ext4/{}/fc_info", device)} >> word >> word >> fast >> word >> slow;
    return fast + slow > 0 ? risk("with fast_commit", "^fast_commit") : "";
}

}  // namespace anel
