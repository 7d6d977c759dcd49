// `.anel/removed/<number>` says that the rotated files up to this number were deleted on purpose. Any later file that is
// missing is a gap. The file is empty and gets renamed, so it needs no free space. Only the highest number counts, so a
// late writer does no harm.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "common/files/data_folder/folders.hpp"

namespace anel {

class OutputReader;

inline constexpr const char* removals_folder = "removed";

/// Returns nullopt if the ledger has no such record.
/// @param anel  the ledger's folder
Result<std::optional<std::uint64_t>> removed_up_to(const Folder& anel);

/// Durably records that the files up to `number` may be missing.
Result<void> record_removal(const Folders& folders, std::uint64_t number);

/// Begins the record in a ledger that has none, and accepts the oldest files that are missing by then. A full disk only
/// postpones that.
Result<void> begin_removals(const Folders& folders, const OutputReader& output);

/// Follows the name of the file that OutputReader::first_missing() returns.
inline constexpr std::string_view missing_oldest = " is missing, and neither retention nor anel prune deleted it";
[[nodiscard]] std::string missing_oldest_hint(const std::filesystem::path& folder);

}  // namespace anel
