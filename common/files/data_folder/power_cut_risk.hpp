// Detects file systems that can lose synced data on power loss (docs/internals/recovery.md).
#pragma once

#include <filesystem>
#include <string>

namespace anel {

/// Returns a warning with a hint, or an empty string if the folder's file system has no known risk. Requires /sys and
/// /proc, but not root. Sync a file on that file system first, because ext4's fast_commit feature can be detected only
/// after a sync.
[[nodiscard]] std::string power_cut_risk(const std::filesystem::path& folder);

}  // namespace anel
