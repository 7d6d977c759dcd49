// Retention: removes the oldest rotated files of the output. Any number of processes may do so in one folder at once,
// and each may freeze or die anywhere. Whether a file is due depends only on newer files, and its name is used once.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "ring/ledger/output/manifest_file.hpp"
#include "ring/reading/reader_names.hpp"
#include "ring/retention/limits.hpp"

namespace anel {

struct PruneOptions {
    RetentionLimits limits;
    WallTime now_us = 0;  ///< the time of day; only `days` needs it
    bool dry_run = false;
    /// If it is set, a large file is freed in steps, because all syncs of a disk wait while it frees blocks. This is
    /// called between two steps, and should wait some 10 ms. False: free the rest at once, and remove no more.
    std::function<bool()> pause{};
};

struct PrunedFile {
    std::uint64_t number = 0;
    std::uint64_t bytes = 0;  ///< that it took with its index
    Sequence first;
    Sequence last;
};

struct PruneReport {
    /// What keeps the folder from being within its limits.
    enum class Obstacle {
        none,
        reader,       ///< `slowest` needs the next file that is due
        checkpoint,   ///< none has passed that file yet
        not_rotated,  ///< output.txt alone is too large
    };
    std::vector<PrunedFile> removed;  ///< by this call, the oldest first
    std::uint64_t retained_bytes = 0;
    Obstacle obstacle = Obstacle::none;
    std::uint64_t oldest = 0;  ///< the number of the oldest rotated file that is left; 0: none
    std::optional<ReaderName>
        slowest;  ///< the reader furthest behind, if it needs that file, whether that is due or not

    /// A line that names the slowest reader, and says what to do. Only if there is one.
    [[nodiscard]] std::string held_text() const;
};

/// Removes the oldest rotated file, with its index, for as long as a limit is exceeded, a checkpoint has passed the
/// file, and every named reader has. After a power cut no reader is in a file that was removed.
/// Fails as open_to_read() does, or with `io_failed` or `sync_failed`.
[[nodiscard]] Result<PruneReport> prune(FileSystem& files, const std::filesystem::path& folder,
                                        const PruneOptions& options);

/// How many of the first files are older than `days`. A clock may be wrong by years, so it is not trusted alone: new
/// files must also have been begun on more than `days` different days since. One jump of a clock adds one such day.
///
/// For example, 2 days are retained. Files 1 to 4 were begun on Monday to Thursday, each at midnight, and it is
/// Thursday.
/// File 1 is old. If the clock now jumps by a year and begins file 5, then file 2 goes a day early, and file 3 stays.
[[nodiscard]] std::uint64_t count_old_files(const Manifest& manifest, std::uint64_t days, WallTime now_us);

}  // namespace anel
