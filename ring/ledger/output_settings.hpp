// `.anel/settings` controls rotation, retention and compression. All nodes in a folder use this file, so one node
// cannot delete data that the others would retain.
#pragma once

#include <cstdint>

#include "common/files/data_folder/folders.hpp"
#include "common/protocol/format.hpp"
#include "ring/core/output_rotation.hpp"
#include "ring/ledger/marker.hpp"

namespace anel {

/// The format of a new ledger, unless another one is configured.
inline constexpr OutputFormat default_format = OutputFormat::jsonl;

inline constexpr std::uint64_t seconds_of_day = 86'400;

/// The rotation size of a new `jsonl` ledger that was given none. It stands for 1 GiB, unless retention or compression
/// calls for another size. A node that takes it for a plain size rotates at nearly the same point.
inline constexpr std::uint64_t automatic_file_bytes = (std::uint64_t{1} << 30U) - 1;

/// Files are deleted when either limit is exceeded. A value of 0 means no limit.
struct RetentionLimits {
    std::uint64_t bytes = 0;  ///< the total on-disk size of all output files and their indexes
    std::uint64_t days = 0;
    [[nodiscard]] bool any() const { return bytes != 0 || days != 0; }
    friend bool operator==(const RetentionLimits&, const RetentionLimits&) = default;
};

/// Whether rotated files are compressed.
enum class Compress : std::uint64_t { off, zstd };

/// The settings as the operator specified them. The on-disk layout matches this struct.
struct OutputSettings {
    OutputRotation rotation{.seconds_min = 10};
    RetentionLimits retention{};
    Compress compress = Compress::off;

    /// Returns the effective rotation policy. Retention and compression apply only to rotated files, so if either is
    /// enabled, a default rotation size or interval is filled in where needed.
    [[nodiscard]] OutputRotation rotation_in_force() const;
    /// Whether a setting of the operator's makes the output rotate.
    [[nodiscard]] bool rotates_on_purpose() const {
        return (rotation.bytes != 0 && rotation.bytes != automatic_file_bytes) || rotation.seconds != 0 ||
               retention.any() || compress != Compress::off;
    }
    friend bool operator==(const OutputSettings&, const OutputSettings&) = default;
};

/// Reads the settings. If the file is missing, returns the defaults, which never delete output. Fails with
/// `ledger_damaged`, `unsupported` or `io_failed`.
Result<OutputSettings> read_settings(const Folders& folders);
/// Does not suggest a backup's copy, whose older limits could delete messages.
[[nodiscard]] std::string damaged_settings_hint(const Folders& folders);

/// Reads the rotation policy at startup. If the settings are damaged, the node runs without rotation and its retention
/// thread logs a warning. Fails with `unsupported` or `io_failed`.
Result<OutputRotation> read_rotation(const Folders& folders);

/// Writes and syncs a new ledger's settings, unless another node already has.
/// Fails with `disk_full`, `io_failed` or `sync_failed`.
Result<void> seed_settings(const Folders& folders, const OutputSettings& settings);

/// Durably replaces the settings. The new file always gets the owner and permissions of `.anel/ledger`.
/// Writers exclude each other with lock_out_other_writers(). Readers need no lock.
/// Fails like seed_settings().
Result<void> replace_settings(const Folders& folders, const OutputSettings& settings);

/// Fails like seed_settings().
Result<void> copy_settings(const Folders& from, const Folders& to);

/// Exists while a replica has not shared a new rotation policy with the other machines (replicated_backend.cpp).
[[nodiscard]] inline Marker unshared_rotation(const Folders& folders) { return {folders.anel, "new-rotation"}; }

}  // namespace anel
