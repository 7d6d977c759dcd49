// `.anel/settings`: how the output is rotated, retained and compressed. All nodes of a folder go by this file, so that no
// single one can remove what the others retain (docs/decisions/0054).
#pragma once

#include <cstdint>

#include "ring/core/output_rotation.hpp"
#include "ring/os/folder.hpp"

namespace anel {

inline constexpr std::uint64_t seconds_of_day = 86'400;

/// A file is removed when either limit is exceeded. 0: no limit.
struct RetentionLimits {
    std::uint64_t bytes = 0;  ///< of all files of the output, as they are on the disk, with their index
    std::uint64_t days = 0;
    [[nodiscard]] bool any() const { return bytes != 0 || days != 0; }
    friend bool operator==(const RetentionLimits&, const RetentionLimits&) = default;
};

/// Whether rotated files become archives.
enum class Compress : std::uint64_t { off, zstd };

/// As the operator gave them. It has the same layout in the file as in memory.
struct OutputSettings {
    OutputRotation rotation{.seconds_min = 10};
    RetentionLimits retention{};
    Compress compress = Compress::off;

    /// Only rotated files are removed or compressed. So this is `rotation`, with a size or a period where the other
    /// settings need one.
    [[nodiscard]] OutputRotation rotation_in_force() const;
    friend bool operator==(const OutputSettings&, const OutputSettings&) = default;
};

/// The defaults, which remove nothing, if there is no such file. `ledger_damaged`, `unsupported`, `io_failed`.
[[nodiscard]] Result<OutputSettings> read_settings(FileSystem& files, const Folders& folders);

/// The rotation for a node that starts. Damaged settings stop no node: it does not rotate, and its retention thread warns
/// of them. `unsupported`, `io_failed`.
[[nodiscard]] Result<OutputRotation> read_rotation(FileSystem& files, const Folders& folders);

/// Gives a new ledger its settings, durably, unless another node was first.
[[nodiscard]] Result<void> seed_settings(FileSystem& files, const Folders& folders, const OutputSettings& settings);

/// Keeps others from changing the settings for as long as the result is open. It waits for them; readers never wait.
[[nodiscard]] Result<Descriptor> lock_settings(FileSystem& files, const Folders& folders);

/// Replaces the settings of a ledger, durably. The file gets the owner and rights of `.anel/ledger`, whoever calls this.
[[nodiscard]] Result<void> replace_settings(FileSystem& files, const Folders& folders, const OutputSettings& settings);

/// Gives `to` the settings of `from`.
[[nodiscard]] Result<void> copy_settings(FileSystem& files, const Folders& from, const Folders& to);

}  // namespace anel
