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

/// Writes all entries into a new ledger, durably.
[[nodiscard]] Result<void> write_series(FileSystem& files, int anel, const std::vector<OutputFile>& series);

}  // namespace anel
