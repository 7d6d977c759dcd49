// The commit of `anel backup --update`, and what becomes of an update that was interrupted (docs/decisions/0062).
//
// An update builds a whole new `.anel` in the staging folder, with the new files of the output beside it. It commits by
// putting the marker `backup` there. Before that, it has only appended to the files of the old backup.
//
// Nothing may be open while it is renamed, replaced or removed. SMB refuses that, and NFS and FUSE keep such a file under a
// hidden name, so that its folder cannot be removed.
//
// Release 1.0 knows nothing of this. It can restore the backup all the same, because after each step the folder is the
// old backup with some text after its last round, or the new one.
#pragma once

#include "ring/os/folder.hpp"

namespace anel {

/// In the backup's folder.
inline constexpr const char* staging_folder = ".anel.update";

/// Opens the staging folder as the ledger of this backup, and makes what is missing.
[[nodiscard]] Result<Folders> open_staged_ledger(FileSystem& files, const std::filesystem::path& backup);

/// Completes an update that is committed, and undoes one that is not. It can be interrupted at any moment. A folder that
/// is no backup, or has no such update, stays as it is. The caller holds the folder's lock.
[[nodiscard]] Result<void> settle_update(FileSystem& files, const std::filesystem::path& backup);

/// The same for a backup that is about to become a data folder. It takes the lock itself, keeps the text that it cuts off in
/// `.anel/unfinished-text`, and makes the empty folders that a store has dropped from a backup of 1.0.
[[nodiscard]] Result<void> settle_restored_backup(FileSystem& files, const std::filesystem::path& backup);

/// Whether link() has failed because the file system has no hard links, as FAT and some shares.
[[nodiscard]] bool has_no_links(int error);

}  // namespace anel
