// `.anel/last-backup`: when the last successful `anel backup --update` of this folder began. Only the status and the
// metrics use it.
#pragma once

#include <chrono>
#include <optional>

#include "ring/os/folder.hpp"

namespace anel {

[[nodiscard]] Result<void> write_last_backup(FileSystem& files, const Folders& folders, std::chrono::sys_seconds time);

/// None: there is no such file, or it cannot be read.
[[nodiscard]] std::optional<std::chrono::sys_seconds> read_last_backup(FileSystem& files, const Folders& folders);
/// How long ago that was; 0 if it seems to lie ahead.
[[nodiscard]] std::optional<std::chrono::seconds> age_of_last_backup(FileSystem& files, const Folders& folders,
                                                                     std::chrono::sys_seconds now);

}  // namespace anel
