// Retention does not apply to a backup, so it usually outgrows the data disk. A restore can leave out the oldest files.
#pragma once

#include <cstdint>
#include <map>

#include "common/files/data_folder/folders.hpp"

namespace anel {

/// The lowest value that --retention-bytes accepts.
inline constexpr std::uint64_t limit_bytes_min = 64 * 1024;

/// The disk space that a backup's output files take up, each with its index.
struct TextSizes {
    std::map<std::uint64_t, std::uint64_t> rotated;  ///< by file number
    std::uint64_t newest = 0;                        ///< output.txt

    /// Returns the total size without the files up to this number.
    [[nodiscard]] std::uint64_t after(std::uint64_t file) const;
    [[nodiscard]] std::uint64_t count_up_to(std::uint64_t file) const;
    /// Returns the number of the newest rotated file that does not fit in `limit`, or 0 if all do.
    [[nodiscard]] std::uint64_t last_left_out(std::uint64_t limit) const;
};

/// Uses only names and sizes, so it also works if the ledger is damaged.
Result<TextSizes> measure_text(const Folders& backup);

/// Fails with `bad_configuration` if a named reader has yet to process a message in the files up to `left_out`.
Result<void> check_all_read(const Folders& backup, const TextSizes& sizes, std::uint64_t left_out);

/// Rewords a `disk_full` error, and suggests a limit that fits in the emptied `folder`.
[[nodiscard]] Error does_not_fit(const Folders& backup, const TextSizes& sizes, const Folders& folder,
                                 const Error& error);

}  // namespace anel
