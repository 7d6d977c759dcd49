// `.anel/series`: where each file of the output begins, for as long as the ledger exists. Headers of segments say the
// same, but segments are trimmed. `anel` is the folder's descriptor, invalid if there is no such folder.
#pragma once

#include <filesystem>
#include <vector>

#include "ring/ledger/disk/files.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {

/// All files of the output, file 1 first, whether they still exist or not. `ledger_damaged` if an entry is damaged.
[[nodiscard]] Result<std::vector<OutputFile>> read_series(FileSystem& files, int anel);

/// The error for missing entries.
[[nodiscard]] tl::unexpected<Error> series_is_cut(const std::filesystem::path& folder);

/// Adds the entry of a file, durably. All nodes take it from the header of the same segment, so they write the same
/// bytes.
[[nodiscard]] Result<void> write_series_entry(FileSystem& files, int anel, const OutputFile& file);

/// For a ledger that takes over another one's entries.
struct SeriesEntry {
    OutputFile file;
    std::optional<std::uint32_t> front;  ///< as write_series_front() writes it; none: unknown
};
/// Writes the entries of all files from 2 on, durably.
[[nodiscard]] Result<void> write_series(FileSystem& files, int anel, const std::vector<SeriesEntry>& entries);

/// A file may begin in the middle of a MiB that has one checksum. This is the checksum of that MiB up to there, so that
/// the rest of it can be checked after the previous file was removed.
struct SeriesFront {
    std::uint64_t file = 0;
    std::uint32_t crc = 0;
};
[[nodiscard]] Result<void> write_series_front(FileSystem& files, int anel, const SeriesFront& front);
/// None: no checkpoint has reached this file.
[[nodiscard]] Result<std::optional<std::uint32_t>> read_series_front(FileSystem& files, int anel, std::uint64_t file);

}  // namespace anel
