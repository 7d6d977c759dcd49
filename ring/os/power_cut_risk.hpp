// File systems on which a ledger works, but does not survive a power cut (docs/internals/RECOVERY.md).
#pragma once

#include <filesystem>
#include <string>

namespace anel {

/// One line that says what is at risk and what to do. Empty: the file system of this folder has no known risk.
/// It needs no root, but /sys and /proc, and some file on that file system must have been synced.
[[nodiscard]] std::string power_cut_risk(const std::filesystem::path& folder);

}  // namespace anel
