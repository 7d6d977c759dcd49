// Deletes the oldest rotated output files. Any number of processes can prune a folder concurrently, and each may freeze
// or die at any point. This is safe because a file's expiry depends only on newer files, and file names are never
// reused.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ring/ledger/opened_ledger.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/removed_files.hpp"

namespace anel {

struct PruneOptions {
    RetentionLimits limits{};  ///< if neither limit is set, the ledger's limits apply
    WallTime now_us = 0;       ///< the wall-clock time, needed only for `days`
    bool dry_run = false;
    bool accepts_gap = false;  ///< gives up the oldest files if they are missing, whatever the limits
    /// Set this to false if the output is known to be within the size limit. Files that are within the age limit are then
    /// not measured, so `retained_bytes` is too low.
    bool needs_total = true;
    bool sweeps = true;  ///< also lists the folders, to delete what remains of files that were pruned earlier
    /// If this callback is set, large files are freed in small steps, because freeing blocks stalls all syncs on the
    /// disk. The callback runs between steps and should sleep for about 10 ms. If it returns false, the rest of the
    /// file is freed at once and pruning stops.
    std::function<bool()> pause{};
    std::set<std::uint64_t> not_compressible{};  ///< files that are not expected to be compressed
    RemovedFiles* removed = nullptr;             ///< if set, tracks the deleted files
};

struct PrunedFile {
    std::uint64_t number = 0;
    std::uint64_t bytes = 0;  ///< the size including the index
    Sequence first;
    Sequence last;
};

struct PruneReport {
    /// The reason why the folder still exceeds its limits.
    enum class Obstacle {
        none,
        reader,       ///< `slowest`, which may be a backup's hold, needs the next file to delete
        checkpoint,   ///< the next file cannot be deleted until a newer checkpoint is written
        compression,  ///< the files may fit once they are compressed
        oversized,    ///< the next file is very large and also contains recent messages; see prune()
        not_rotated,  ///< output.txt alone is too large
    };
    std::vector<PrunedFile> removed;      ///< the files deleted by this call, oldest first
    std::vector<std::uint64_t> given_up;  ///< the files that were missing already, and no longer count as a gap
    std::uint64_t retained_bytes = 0;
    Obstacle obstacle = Obstacle::none;
    std::uint64_t oldest = 0;  ///< the number of the oldest remaining rotated file, or 0
    /// The slowest reader, if it still needs the oldest remaining file. This is set even if the file is not due for
    /// deletion.
    std::optional<ReaderName> slowest;

    /// Returns a warning about the slowest reader. `slowest` must be set.
    [[nodiscard]] std::string held_text() const;
    /// Returns a warning about an oversized file.
    /// @param limit  the ledger's size limit in bytes
    [[nodiscard]] std::string oversized_text(std::uint64_t limit) const;
};

/// Deletes the oldest rotated files and their indexes until the output is within its limits. A file is deleted only if
/// it is older than the latest checkpoint and no named reader or backup needs it. Cursors are synced first, so a power
/// loss cannot move a reader back into a deleted file. As long as the disk has enough free space, files that are waiting to
/// be compressed do not count toward the size limit.
///
/// A file that was written before the size limit was set can be very large, and deleting it would also delete recent
/// messages. If such a file is larger than half the limit, we call it oversized, and keep it until the newer files
/// alone exceed the limit. For example, with a limit of 1 GiB, a 3 GiB file is kept until another 1 GiB has been
/// written. To override this rule, call allow_removal() or pass explicit limits in `options`.
///
/// In a backup, the age limit also spares every file that has a younger message, and all later files.
///
/// Returns any error from open_to_read() or read_settings(). Can also fail with `io_failed` or `sync_failed`.
Result<PruneReport> prune(const KnownLedger& known, const PruneOptions& options);

/// Returns the slowest of the readers that still need something from before this file.
[[nodiscard]] std::optional<ReaderName> slowest_before(const std::vector<ReaderName>& readers, const OutputFile& file);

struct DueText {
    std::uint64_t messages = 0;
    std::uint64_t unnumbered_bytes = 0;  ///< the size of text that predates the ledger and has no sequence numbers
    std::uint64_t last_file = 0;         ///< the number of the newest file to delete, or 0
    /// The parts of `messages` and `unnumbered_bytes` that are in output.txt, and so remain until it is rotated.
    std::uint64_t unrotated_messages = 0;
    std::uint64_t unrotated_unnumbered_bytes = 0;

    [[nodiscard]] bool any() const { return messages + unnumbered_bytes > 0; }
    [[nodiscard]] DueText unrotated() const { return {unrotated_messages, unrotated_unnumbered_bytes}; }
    [[nodiscard]] DueText rotated() const {
        return {messages - unrotated_messages, unnumbered_bytes - unrotated_unnumbered_bytes};
    }
};

/// Computes what these limits would delete if output.txt were rotated now, ignoring readers and compression. Fails like
/// prune().
Result<DueText> count_due(const std::filesystem::path& folder, RetentionLimits limits, WallTime now_us);

/// Durably records that prune() may delete `file` to enforce `limit`, even if the file is oversized. Call this only for
/// the newest file to be deleted. Older files need no permission, because the files after them already exceed the
/// limit. The caller must hold lock_out_other_writers().
/// Fails with `disk_full`, `io_failed` or `sync_failed`.
Result<void> allow_removal(const Folders& folders, std::uint64_t file, std::uint64_t limit);

/// Returns the number of files that were rotated at least `days` days ago. A node's clock may be wrong by years, so we
/// cannot simply subtract timestamps. Instead, we step forward from the time when the file was rotated to the current
/// time, using the start times of later files as intermediate points. A step of at most four days, and at most a fifth
/// of the limit, counts in full, so that weekends do. A longer one counts as at most one day. A clock that jumps further
/// therefore adds at most one day to the age, no matter how many files it has timestamped.
///
/// For example, file 1 ends on Monday, and new files start on Tuesday and Wednesday. A node whose clock is a year ahead
/// also starts a file each day. The path is Monday, Tuesday, Wednesday, and Wednesday next year, so the age is 3 days.
[[nodiscard]] std::uint64_t count_old_files(const Manifest& manifest, std::uint64_t days, WallTime now_us);

}  // namespace anel
