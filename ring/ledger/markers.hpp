// Marker files record what a folder is used for, and whether nodes may write to its ledger. A folder without markers is
// an ordinary data folder.
//
// For example, `anel migrate old a b` marks `old` as moved. It puts `replica` and `newcomer` markers in both `a` and
// `b`, and a `founder` marker in `a`. The node on `a` creates the replicated log while the node on `b` waits.
// Afterwards, both folders keep only the replica marker.
//
// All functions can fail with `io_failed`. Those that put or remove a marker can also fail with `disk_full` or
// `sync_failed`.
#pragma once

#include <string>
#include <string_view>

#include "common/files/data_folder/folders.hpp"

namespace anel {

enum class Marker {
    replica,       ///< this folder follows a replicated log (store/replication)
    newcomer,      ///< the replicated log may not exist yet
    founder,       ///< this folder's node may create the replicated log
    moved,         ///< the ledger was migrated to other folders, so this one accepts no more writes
    backup,        ///< this folder is a backup, and has not been turned into a live data folder
    new_rotation,  ///< the rotation policy has not been shared with the other machines yet (shared_rotation.hpp)
    may_remove,    ///< `anel settings --yes` has allowed retention to remove an oversized file (store/retention)
    unfinished,  ///< a new backup, a restore or a migration is incomplete; stored next to `.anel` rather than inside it
};

/// The contents of an `unfinished` marker created by a restore.
inline constexpr std::string_view unfinished_restore = "restore\n";

/// Returns the marker's file name.
[[nodiscard]] const char* name_of(Marker marker);

Result<bool> has_marker(const Folders& folders, Marker marker);
/// put_marker() and remove_marker() are durable and idempotent.
Result<void> put_marker(const Folders& folders, Marker marker, std::string_view text = {});
Result<void> remove_marker(const Folders& folders, Marker marker);
/// Whether the marker exists and has exactly this text.
Result<bool> marker_has_text(const Folders& folders, Marker marker, std::string_view text);
/// Copies any replication markers (`replica`, `newcomer` and `founder`).
Result<void> copy_markers(const Folders& from, const Folders& to);

/// Whether this folder still follows a replicated log. Running `anel repair --adopt` on such a folder would make its
/// history diverge from the log.
Result<bool> is_bound_to_log(const Folders& folders);
/// Returns `hint.for_replica` if the folder follows a replicated log, and `hint` otherwise.
[[nodiscard]] Hint hint_for(const Folders& folders, Hint hint);
/// Applies hint_for() to an error from code that does not know whether the folder is a replica.
[[nodiscard]] Error with_hint_for(const std::filesystem::path& folder, Error error);

/// Fails with `folder_unusable` if the folder is marked as moved or unfinished.
Result<void> check_not_closed(const Folders& folders);

}  // namespace anel
