// Decides when a node with its own disk can rejoin the ring after that disk has filled up.
//
// The other nodes do not need this disk, so the node leaves the ring and restarts in-process once space is available.
// Startup then recovers the folder as it would after a crash, and catches up from the log.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "programs/shared/settings/settings.hpp"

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

}  // namespace anel
