// Marker files that say what a folder is, and who may continue its ledger. A folder without any has that right itself.
//
// For example, `anel migrate old a b` leaves `old` moved. `a` and `b` are replicas and newcomers, and `a` is the
// founder. Its node makes the log, the node on `b` waits for that, and then both are only replicas.
#pragma once

#include <string>
#include <string_view>

#include "ring/os/folder.hpp"

namespace anel {

enum class Marker {
    replica,       ///< a replicated log decides what is in this folder (ring/services/replicated)
    newcomer,      ///< that log may not be there yet
    founder,       ///< this folder may begin it
    moved,         ///< the ledger continues elsewhere, and nothing is added here
    backup,        ///< `anel backup` has made this folder, and nobody has adopted it yet
    new_rotation,  ///< the other machines do not have this folder's rotation yet (shared_rotation.hpp)
    may_remove,  ///< `anel settings --yes` has allowed retention to remove an oversized file (ring/services/retention)
    unfinished,  ///< `anel migrate` or `anel restore` has not finished this folder. This one lies beside `.anel`
};

/// The text of the marker `unfinished` if a restore has put it there.
inline constexpr std::string_view unfinished_restore = "restore\n";

/// Its name in its folder.
[[nodiscard]] const char* name_of(Marker marker);

[[nodiscard]] Result<bool> has_marker(const Folders& folders, Marker marker);
/// Both are durable, and may be repeated.
[[nodiscard]] Result<void> put_marker(FileSystem& files, const Folders& folders, Marker marker,
                                      std::string_view text = {});
[[nodiscard]] Result<void> remove_marker(FileSystem& files, const Folders& folders, Marker marker);
/// Whether the marker exists and has exactly this text.
[[nodiscard]] Result<bool> marker_says(FileSystem& files, const Folders& folders, Marker marker, std::string_view text);
/// Gives `to` the markers that tie `from` to a log.
[[nodiscard]] Result<void> copy_markers(FileSystem& files, const Folders& from, const Folders& to);

/// Whether a log still decides what is in this folder. An adoption would then make a second ledger beside that log.
[[nodiscard]] Result<bool> is_bound_to_log(const Folders& folders);
/// The part of a hint that applies to this folder, which may be bound to a log.
[[nodiscard]] Hint hint_for(const Folders& folders, Hint hint);

/// Checks that the folder is neither moved nor unfinished. `folder_unusable`.
[[nodiscard]] Result<void> check_not_closed(const Folders& folders);

}  // namespace anel
