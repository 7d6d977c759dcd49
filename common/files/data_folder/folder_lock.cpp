#include "common/files/data_folder/folder_lock.hpp"

#include <sys/sysmacros.h>

#include <format>
#include <fstream>
#include <set>
#include <sstream>

#include "common/text/concat.hpp"

namespace anel {
namespace {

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

}  // namespace anel
