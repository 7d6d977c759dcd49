#include "ring/ledger/markers.hpp"

#include <fcntl.h>

#include <cerrno>
#include <format>

#include "common/files/io/durable_file.hpp"

namespace anel {
namespace {

const Folder& folder_with(const Folders& folders, Marker marker) {
    return marker == Marker::unfinished ? folders.data : folders.anel;
}

}  // namespace

const char* name_of(Marker marker) {
    switch (marker) {
        case Marker::replica: return "replica";
        case Marker::newcomer: return "newcomer";
        case Marker::founder: return "founder";
        case Marker::moved: return "moved";
        case Marker::backup: return "backup";
        case Marker::new_rotation: return "new-rotation";
        case Marker::may_remove: return "may-remove";
        case Marker::unfinished: break;
    }
    return ".unfinished";
}

Result<bool> has_marker(const Folders& folders, Marker marker) {
    const auto& folder = folder_with(folders, marker);
    if (!folder.valid()) return false;
    return folder.has(name_of(marker));
}

Result<void> put_marker(const Folders& folders, Marker marker, std::string_view text) {
    if (ANEL_TRY(has_marker(folders, marker))) return {};
    const auto& folder = folder_with(folders, marker);
    ANEL_TRY(create_file(folder, name_of(marker), {.kind = "marker", .name = name_of(marker)}, {as_bytes(text)}));
    return {};
}

Result<void> remove_marker(const Folders& folders, Marker marker) {
    if (!ANEL_TRY(has_marker(folders, marker))) return {};
    const auto& folder = folder_with(folders, marker);
    ANEL_TRY(folder.remove(name_of(marker)));
    return folder.sync();
}

Result<bool> marker_has_text(const Folders& folders, Marker marker, std::string_view text) {
    if (!ANEL_TRY(has_marker(folders, marker))) return false;
    const auto file = ANEL_TRY(folder_with(folders, marker).open_file(name_of(marker)));
    Bytes there(text.size() + 1);
    there.resize(ANEL_TRY(file.read(there, 0)));
    return as_text(there) == text;
}

Result<void> copy_markers(const Folders& from, const Folders& to) {
    for (const auto marker : {Marker::replica, Marker::newcomer, Marker::founder}) {
        if (ANEL_TRY(has_marker(from, marker))) ANEL_TRY(put_marker(to, marker));
    }
    return {};
}

Result<bool> is_bound_to_log(const Folders& folders) {
    if (ANEL_TRY(has_marker(folders, Marker::moved))) return false;
    return has_marker(folders, Marker::replica);
}

Hint hint_for(const Folders& folders, Hint hint) {
    return is_bound_to_log(folders).value_or(false) ? Hint{std::move(hint.for_replica)} : hint;
}

Error with_hint_for(const std::filesystem::path& folder, Error error) {
    if (error.hint.for_replica.empty()) return error;
    if (auto folders = open_folder_to_read(folder); folders && open_inner_folders(*folders))
        error.hint = hint_for(*folders, std::move(error.hint));
    return error;
}

Result<void> check_not_closed(const Folders& folders) {
    if (ANEL_TRY(has_marker(folders, Marker::unfinished))) {
        return unusable(std::format("{} is an incomplete copy because a backup, restore or migration has not finished",
                                    folders.path.string()),
                        "run that command again");
    }
    if (ANEL_TRY(has_marker(folders, Marker::moved))) {
        return unusable(
            std::format("the ledger in {} was moved by anel migrate, which made a copy for each node",
                        folders.path.string()),
            std::format("start the nodes on the copies. To undo the migration and discard everything acked since, "
                        "stop those nodes and run anel repair --adopt {}",
                        folders.path.string()));
    }
    return {};
}

}  // namespace anel
