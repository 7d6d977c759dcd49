// Decides when a checkpoint is due. Used by the token holder and by replicas.
#pragma once

#include <cstdint>

namespace anel {

/// How much the journal has grown since the last checkpoint.
class CheckpointBacklog {
public:
    void add(std::uint64_t bytes, std::uint64_t rounds) {
        bytes_ += bytes;
        rounds_ += rounds;
    }

    /// Rotating the output file always triggers a checkpoint. Until that checkpoint is written, nodes cannot close the
    /// old file or trim its rounds from the journal.
    /// @param surplus_bytes  see IdempotencyTable. The journal must have grown by half as much, or else the disk would
    ///     spend its time on copies of a large table
    [[nodiscard]] bool is_due(const auto& config, bool file_rotated, std::uint64_t surplus_bytes) const {
        const bool is_large = bytes_ >= config.checkpoint_bytes || rounds_ >= config.checkpoint_rounds;
        return (is_large && 2 * bytes_ >= surplus_bytes) || file_rotated;
    }

private:
    std::uint64_t bytes_ = 0;
    std::uint64_t rounds_ = 0;
};

}  // namespace anel
