// Decides when a node with its own disk can rejoin the ring after that disk has filled up.
//
// The other nodes do not need this disk, so the node leaves the ring and restarts in-process once space is available.
// Startup then recovers the folder as it would after a crash, and catches up from the log.
#pragma once

#include <chrono>
#include <cstdint>
#include <format>
#include <string>

#include "common/files/io/durable_file.hpp"
#include "programs/shared/settings/settings.hpp"
#include "ring/ledger/file_ledger.hpp"

namespace anel {

class SpaceCheck {
public:
    static constexpr std::chrono::seconds poll_interval{1};

    /// Requires free space of four times the token size. Each round is written to both the journal and the output, and
    /// both files preallocate extra space.
    explicit SpaceCheck(const Settings& settings) : folder_{settings.data}, bytes_{4 * settings.node.token_bytes} {}

    /// Returns false if space, inodes or quota are exhausted even after deleting the ledger's spare files. Other errors
    /// are left for startup to report.
    [[nodiscard]] bool has_space() const;
    /// Returns the warning for operators.
    /// @param cause  the error from the write that failed
    [[nodiscard]] std::string warning(const Error& cause) const;

private:
    [[nodiscard]] bool is_free() const;

    std::string folder_;
    std::uint64_t bytes_;
};

inline bool SpaceCheck::has_space() const {
    if (is_free()) return true;
    if (const auto folders = DataFolder::open(folder_, Intent::inspect); folders && folders->has_ledger())
        FileLedger::remove_spares(*folders);
    return is_free();
}

inline bool SpaceCheck::is_free() const {
    // Check the free space with statvfs() before trying to allocate it. An allocation that fails still fills the disk
    // briefly, which could disrupt a NATS server on the same disk.
    const auto folders = DataFolder::open(folder_, Intent::enter);
    if (!folders) return true;
    if (const auto volume = folders->data.volume(); volume && volume->free_bytes < bytes_) return false;
    const auto tried = try_free_space(folders->data, bytes_);
    return tried || tried.error().code != ErrorCode::disk_full;
}

inline std::string SpaceCheck::warning(const Error& cause) const {
    return std::format(
        "paused, because {} has no free space ({}): free {} MiB there, and this node will catch up automatically",
        folder_, cause.message(), (bytes_ + (1U << 20U) - 1) >> 20U);
}

}  // namespace anel
