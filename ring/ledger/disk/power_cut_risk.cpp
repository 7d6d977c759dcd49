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
    std::string journal_thread;
    std::ifstream{fmt::format("/sys/fs/ext4/{}/journal_task", device)} >> journal_thread;
    if (journal_thread != "<none>") return {};
    return fmt::format(
        "{} is on ext4 without a journal, so a power cut can lose acked messages: move it to another file system, or "
        "unmount that one and run tune2fs -O has_journal /dev/{}",
        folder.string(), device);
}

}  // namespace anel
