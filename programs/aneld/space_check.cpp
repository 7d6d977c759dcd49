#include "programs/aneld/space_check.hpp"

#include <format>

#include "common/files/io/durable_file.hpp"
#include "ring/ledger/file_ledger.hpp"

namespace anel {

bool SpaceCheck::has_space() const {
    if (is_free()) return true;
    if (const auto folders = DataFolder::open(folder_, Intent::inspect); folders && folders->has_ledger())
        FileLedger::remove_spares(*folders);
    return is_free();
}

bool SpaceCheck::is_free() const {
    // Check the free space with statvfs() before trying to allocate it. An allocation that fails still fills the disk
    // briefly, which could disrupt a NATS server on the same disk.
    const auto folders = DataFolder::open(folder_, Intent::enter);
    if (!folders) return true;
    if (const auto volume = folders->data.volume(); volume && volume->free_bytes < bytes_) return false;
    const auto tried = try_free_space(folders->data, bytes_);
    return tried || tried.error().code != ErrorCode::disk_full;
}

std::string SpaceCheck::warning(const Error& cause) const {
    return std::format(
        "paused, because {} has no free space ({}): free {} MiB there, and this node will catch up automatically",
        folder_, cause.message(), (bytes_ + (1U << 20U) - 1) >> 20U);
}

}  // namespace anel
