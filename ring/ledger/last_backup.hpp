// `.anel/last-backup` records when the last successful `anel backup --update` of this folder started. The off-site script
// does the same in `.anel/last-upload`, and an update whose audit was clean in `.anel/last-audit`. All are used only for status and metrics.
#pragma once

#include <chrono>
#include <optional>

#include "common/files/data_folder/folders.hpp"
#include "ring/ledger/index/round_index.hpp"

namespace anel {

inline constexpr const char* last_backup_file = "last-backup";
inline constexpr const char* last_upload_file = "last-upload";
inline constexpr const char* last_audit_file = "last-audit";

/// Fails with `disk_full`, `io_failed` or `sync_failed`.
/// @param name  one of the files above
Result<void> write_backup_time(const Folder& folder, const char* name, std::chrono::sys_seconds time,
                               const std::optional<IndexEntry>& last = {});
/// Returns the backup's last round, if it was recorded along with the time. If the journal is lost, this keeps a salvage
/// from reusing the rounds, sequences and offsets that the backup can still heal.
[[nodiscard]] std::optional<IndexEntry> read_backup_end(const Folders& folders);

/// Returns nullopt if the file is missing or unreadable.
[[nodiscard]] std::optional<std::chrono::sys_seconds> read_backup_time(const Folder& folder, const char* name);
/// Returns how far the recorded time is from `now`. A time in the future counts too, because a clock that was once
/// wrong must not silence the alert.
[[nodiscard]] std::optional<std::chrono::seconds> age_of_backup(const Folder& folder, const char* name,
                                                                std::chrono::sys_seconds now);

}  // namespace anel
