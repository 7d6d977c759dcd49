// `.anel/last-backup` records when the last successful `anel backup --update` of this folder started. It is used only
// for status and metrics.
#pragma once

#include <chrono>
#include <optional>

#include "ring/os/folder.hpp"

namespace anel {

[[nodiscard]] Result<void> write_last_backup(FileSystem& files, const Folders& folders, std::chrono::sys_seconds time);

/// Returns nullopt if the file is missing or unreadable.
[[nodiscard]] std::optional<std::chrono::sys_seconds> read_last_backup(FileSystem& files, const Folders& folders);
/// Returns the time since the last backup, or 0 if its timestamp is in the future.
[[nodiscard]] std::optional<std::chrono::seconds> age_of_last_backup(FileSystem& files, const Folders& folders,
                                                                     std::chrono::sys_seconds now);

}  // namespace anel
