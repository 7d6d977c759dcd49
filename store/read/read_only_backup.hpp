// A backup lists its keys, settings and cursors with their checksums, so a restore would take any change for damage.
#pragma once

#include <format>

#include "ring/ledger/markers.hpp"

namespace anel {

/// Fails with `folder_unusable` if the folder is a backup. An empty marker lists nothing, so it does not count.
inline Result<void> check_not_backup(const Folders& folders) {
    if (folders.anel.size_of(name_of(Marker::backup)) == 0) return {};
    return unusable(
        std::format("{} is a backup, so its keys, settings and named readers cannot be changed", folders.path.string()),
        "specify the data folder, or restore the backup first");
}

}  // namespace anel
