#include "programs/aneld/space_check.hpp"

#include <fmt/format.h>
#include <sys/statvfs.h>

#include <cerrno>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "ring/ledger/journal/spares.hpp"

namespace anel {

bool SpaceCheck::has_space() const {
    if (is_free()) return true;
    auto folders = open_folder_to_read(folder_);
    if (folders && open_inner_folders(*folders).value_or(false)) limit_spares(*folders, 0);
    return is_free();
}

bool SpaceCheck::is_free() const {
    // Check the free space with statvfs() before trying to allocate it. An allocation that fails still fills the disk
    // briefly, which could disrupt a NATS server on the same disk.
    struct statvfs mount{};
    if (::statvfs(reachable(folder_).c_str(), &mount) == 0 && mount.f_bavail * mount.f_frsize < bytes_) return false;
    const auto folders = open_folder_to_read(folder_);
    const int refusal = folders ? try_free_space(folders->data.get(), bytes_) : 0;
    return refusal != ENOSPC && refusal != EDQUOT;
}

std::string SpaceCheck::warning(const Error& cause) const {
    return fmt::format(
        "paused, because {} has no free space ({}): free {} MiB there, and this node will catch up automatically",
        folder_, cause.message(), (bytes_ + (1U << 20U) - 1) >> 20U);
}

}  // namespace anel
