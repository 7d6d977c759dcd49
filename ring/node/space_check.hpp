// The free space that a node on a machine of its own waits for after its disk was full.
//
// Such a node is of no use to the ring, and the others do not need its disk. So it leaves, and restarts in the same
// process when there is free space. That start repairs the folder as it does after a crash, and reads the rest from the
// log.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "ring/node/settings/settings.hpp"

namespace anel {

class SpaceCheck {
public:
    static constexpr std::chrono::seconds poll_interval{1};

    /// The journal and the output both need a full token, and both reserve some space ahead.
    explicit SpaceCheck(const Settings& settings) : folder_{settings.data}, bytes_{4 * settings.node.token_bytes} {}

    /// False if space, inodes or the quota are used up, even without the ledger's spares, which this removes then.
    /// Other errors are left to the start, which explains them.
    [[nodiscard]] bool has_space() const;
    /// The warning for operators. @param cause  what could not be written
    [[nodiscard]] std::string warning(const Error& cause) const;

private:
    [[nodiscard]] bool is_free() const;

    std::string folder_;
    std::uint64_t bytes_;
};

}  // namespace anel
