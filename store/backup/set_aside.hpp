// A restore deletes nothing: what it replaces goes into the subfolder `earlier.N`. That subfolder counts as a backup, so
// no node starts on it, and `anel erase` and `anel restore` accept it.
//
// All functions can fail with `io_failed`. Those that change a folder can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/ledger/data_folder.hpp"

namespace anel {

/// The subfolder in which a restore builds the new contents of a data folder.
inline constexpr const char* restoring_folder = ".restoring";

/// Returns the N of `earlier.N`.
[[nodiscard]] std::optional<std::uint64_t> set_aside_number(const std::string& name);
/// Returns the paths of these subfolders, oldest first, or none if the caller cannot list the folder.
[[nodiscard]] std::vector<std::filesystem::path> set_aside_in(const std::filesystem::path& folder);

/// Durably creates a subfolder with the mode of its parent, unless it exists.
Result<Folder> make_subfolder(const Folder& folder, const std::string& name);

/// Swaps the log of a locked data folder for the one in `.restoring`, and leaves the folder marked as unfinished.
/// @return the name of the subfolder with the earlier log
Result<std::string> swap_in_restored(const DataFolder& folder);
/// Takes back such a swap, however far it has come, and removes the marker. Safe to interrupt.
Result<void> undo_swap(const DataFolder& folder);
/// Deletes `.restoring`, if it exists.
Result<void> remove_restoring(const DataFolder& folder);

/// Empties a locked backup, so that the next update begins a new one. Safe to interrupt.
/// @return the name of the subfolder
Result<std::string> set_backup_aside(const Folder& backup);
/// Whether that was interrupted.
Result<bool> is_half_set_aside(const Folder& backup);

}  // namespace anel
