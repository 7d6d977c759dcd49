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

#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/services/reading/reader_names.hpp"

namespace anel {

struct PruneOptions {
    RetentionLimits limits{};  ///< if neither limit is set, the ledger's limits apply
    WallTime now_us = 0;       ///< the wall-clock time, needed only for `days`
    bool dry_run = false;
    /// If set, large files are freed gradually, because freeing blocks stalls all syncs on the disk. It is called
    /// between steps and should sleep for about 10 ms. Return false to free the rest at once and stop pruning.
    std::function<bool()> pause{};
    std::set<std::uint64_t> not_compressible{};  ///< files that are not expected to be compressed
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
        reader,       ///< `slowest` has not read the next file to delete
        checkpoint,   ///< no checkpoint covers the next file to delete
        compression,  ///< the files may fit once they are compressed
        oversized,    ///< the next file to delete also contains messages within the limit; see prune()
        not_rotated,  ///< output.txt alone is too large
    };
    std::vector<PrunedFile> removed;  ///< the files deleted by this call, oldest first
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

/// Deletes the oldest rotated files and their indexes while a limit is exceeded. A file is deleted only once a
/// checkpoint covers it and every named reader has read it. Even after a power loss, no named reader's cursor points
/// into a deleted file. A file awaiting compression counts as empty while the disk has room.
///
/// A file is oversized if it takes more than half of the ledger's limit because it was written before that limit
/// reduced the rotation size. It is kept until the newer files alone exceed the limit, unless the operator has allowed
/// its removal or passes limits in `options`. For example, with a limit of 1 GiB a file of 3 GiB is kept until another
/// 1 GiB has been written.
///
/// Fails as open_to_read() and read_settings() do, or with `io_failed` or `sync_failed`.
[[nodiscard]] Result<PruneReport> prune(FileSystem& files, const std::filesystem::path& folder,
                                        const PruneOptions& options);

struct DueText {
    std::uint64_t messages = 0;
    std::uint64_t unnumbered_bytes = 0;  ///< the size of adopted text, which has no sequences
    std::uint64_t last_file = 0;         ///< the number of the newest file to delete, or 0
    [[nodiscard]] bool any() const { return messages + unnumbered_bytes > 0; }
};

/// Computes what these limits would delete if output.txt were rotated now, ignoring readers and compression. Fails like
/// prune().
[[nodiscard]] Result<DueText> count_due(FileSystem& files, const std::filesystem::path& folder, RetentionLimits limits,
                                        WallTime now_us);

/// Durably records that this size limit may delete this file even if it is oversized. This is needed only for the
/// newest file being deleted. Each older file is already followed by more data than the limit allows. The caller must
/// hold lock_settings().
[[nodiscard]] Result<void> allow_removal(FileSystem& files, const Folders& folders, std::uint64_t file,
                                         std::uint64_t limit);

/// Counts the leading files that were rotated at least `days` ago. A clock may be wrong by years, so we cannot simply
/// subtract timestamps. Instead, we add up the intervals along a path from the file's end time, through the start times
/// of later files, to now. Each interval must be positive and is capped at one day. The age is the largest such sum.
/// One wrong clock therefore adds at most one day, no matter how many files carry its timestamps.
///
/// For example, file 1 ends on Monday, and new files start on Tuesday and Wednesday. A node whose clock is a year ahead
/// also starts a file each day. The path is Monday, Tuesday, Wednesday, and Wednesday next year, so the age is 3 days.
[[nodiscard]] std::uint64_t count_old_files(const Manifest& manifest, std::uint64_t days, WallTime now_us);

}  // namespace anel
