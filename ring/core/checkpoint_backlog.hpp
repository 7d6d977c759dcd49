// Decides when a checkpoint is due, both for the token holder and for a replica.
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

    /// A rotation always needs a checkpoint. Until one covers the rotated file, all nodes keep that file open and the
    /// journal keeps its rounds.
    [[nodiscard]] bool is_due(const auto& config, bool file_rotated) const {
        const bool is_large = bytes_ >= config.checkpoint_bytes || rounds_ >= config.checkpoint_rounds;
        return is_large || file_rotated;
    }

private:
    std::uint64_t bytes_ = 0;
    std::uint64_t rounds_ = 0;
};

}  // namespace anel
