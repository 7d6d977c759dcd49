// `.anel/backup-failures` has a file for each target whose last `anel backup --update` has failed. The nodes show its text
// as a warning.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/files/data_folder/folders.hpp"

namespace anel {

/// Returns the start of the names of all holds for backups at this path, such as `backup-3f2a91c4`.
/// @param target  as in ReaderName::backup
[[nodiscard]] std::string name_for_target(std::string_view target);

/// Does nothing unless the target has a hold or is listed, because a mistyped path protects nothing.
/// @param is_listed  whether `.anel/copies` has the target
Result<void> record_backup_failure(const Folders& folders, std::string_view target, bool is_listed,
                                   std::string_view cause);
/// Forgets the failures of all targets that have no hold, and of `updated`, unless that is empty.
Result<void> clear_backup_failures(const Folders& folders, std::string_view updated = {});
Result<void> copy_backup_failures(const Folders& from, const Folders& to);
/// Returns a warning for each failure.
Result<std::vector<std::string>> list_backup_failures(const Folders& folders);

}  // namespace anel
