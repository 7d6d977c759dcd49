// Claims the folder that a backup, a restore or a migration is about to fill, and removes what an earlier attempt has
// left in it.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>

#include "ring/ledger/data_folder.hpp"

namespace anel {

/// Whether a folder still counts as empty with this entry, which ext4 or git needs in it.
[[nodiscard]] inline bool is_placeholder(const std::string& name) { return name == "lost+found" || name == ".gitkeep"; }

/// Whether this entry of a data folder or backup is a ledger folder. Copy these before any output file.
[[nodiscard]] bool is_ledger_name(const std::string& name);

/// Whether this entry of a data folder or backup belongs to its log.
[[nodiscard]] bool is_part_of_log(const std::string& name);

/// Durably creates the folder, unless it exists. Fails with `folder_unusable` or `sync_failed`.
Result<void> create_target(const std::filesystem::path& path, mode_t mode);

/// Marks the folder as unfinished, so that no node starts on it. Fails with `folder_unusable` if it is in use, or has
/// anything that could be lost.
/// Also fails with `disk_full`, `io_failed` or `sync_failed`.
/// @param filler  may replace only what it has left in an earlier attempt
/// @return see DataFolder::lock_filling()
Result<File> claim_target(const DataFolder& target, Filler filler);

/// Deletes the partial copy in a claimed folder, but keeps the marker and all unrelated files.
/// Fails with `io_failed` or `sync_failed`.
Result<void> clear_target(const Folders& target);

}  // namespace anel
