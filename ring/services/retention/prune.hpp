// Retention: removes the oldest rotated files of the output. Any number of processes may do so in one folder at once,
// and each may freeze or die anywhere. Whether a file is due depends only on newer files, and its name is used once.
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
    RetentionLimits limits{};  ///< if neither is set, those of the ledger count
    WallTime now_us = 0;       ///< the time of day; only `days` needs it
    bool dry_run = false;
    /// If it is set, a large file is freed in steps, because all syncs of a disk wait while it frees blocks. This is
    /// called between two steps, and should wait some 10 ms. False: free the rest at once, and remove no more.
    std::function<bool()> pause{};
    std::set<std::uint64_t> not_compressible{};  ///< files for whose archives it is no use to wait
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
        compression,  ///< files wait to become archives, and may fit then
        oversized,    ///< the next file that is due has messages that fit into the limit, see prune()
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
    /// The same for an oversized file. @param limit  the ledger's, in bytes
    [[nodiscard]] std::string oversized_text(std::uint64_t limit) const;
};

/// Removes the oldest rotated file, with its index, for as long as a limit is exceeded, a checkpoint has passed the
/// file, and every named reader has. After a power cut no reader is in a file that was removed.
/// If the ledger compresses, a file that waits for that counts as empty while the disk has room.
///
/// A file is oversized if it takes more than half of the ledger's limit because the limit's rotation was not in force
/// while it grew. It stays until the newer files alone exceed the limit, unless the operator has allowed its removal or
/// gives limits in `options`. For example, with a limit of 1 GiB a file of 3 GiB stays until 1 GiB was written after it.
///
/// Fails as open_to_read() and read_settings() do, or with `io_failed` or `sync_failed`.
[[nodiscard]] Result<PruneReport> prune(FileSystem& files, const std::filesystem::path& folder,
                                        const PruneOptions& options);

struct DueText {
    std::uint64_t messages = 0;
    std::uint64_t unnumbered_bytes = 0;  ///< of adopted text, which has no sequences
    std::uint64_t last_file = 0;         ///< the number of the newest file that is due; 0: none
    [[nodiscard]] bool any() const { return messages + unnumbered_bytes > 0; }
};

/// What these limits would remove, if no reader held them back, no file became an archive, and output.txt
/// were rotated now. Fails as prune() does.
[[nodiscard]] Result<DueText> count_due(FileSystem& files, const std::filesystem::path& folder, RetentionLimits limits,
                                        WallTime now_us);

/// Lets this limit of bytes remove this file even if it is oversized, durably. Only the newest file that is due needs
/// that, because the files after any older one exceed the limit. The caller holds lock_settings().
[[nodiscard]] Result<void> allow_removal(FileSystem& files, const Folders& folders, std::uint64_t file,
                                         std::uint64_t limit);

/// How many of the first files were rotated `days` ago or earlier. A clock may be wrong by years, so the age of a file is
/// added up in steps: from its end, over the starts of later files, to now. Each step goes forward in time, and counts a
/// day at most. The steps with the largest sum count. So one wrong clock adds a day at most, however often it is used.
///
/// For example, file 1 ends on Monday, and files begin on Tuesday and Wednesday. Each day a clock that is a year ahead
/// begins one, too. The steps are: Monday, Tuesday, Wednesday, Wednesday in a year. None leads back, so the age is 3.
[[nodiscard]] std::uint64_t count_old_files(const Manifest& manifest, std::uint64_t days, WallTime now_us);

}  // namespace anel
