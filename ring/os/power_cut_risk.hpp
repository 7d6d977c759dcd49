// File systems on which a ledger works, but does not survive a power cut (docs/internals/RECOVERY.md).
#pragma once

#include <filesystem>
#include <string>

namespace anel {

/// Returns a warning with a hint, or an empty string if the folder's file system has no known risk. Requires /sys and
/// /proc, but not root. At least one file on that file system must have been synced.
[[nodiscard]] std::string power_cut_risk(const std::filesystem::path& folder);

}  // namespace anel
