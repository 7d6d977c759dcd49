// Finds root-owned ring files in another user's data folder, such as those left by restoring a backup. Neither nodes
// nor commands can use them, because both run with that user's permissions.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>

#include "common/files/io/folder.hpp"

namespace anel {

struct RingFiles {
    Folder data;
    std::function<bool(std::string_view)> is_of_ring;  ///< selects entries of the data folder by their names
    /// Returns the name of the user who is to get a data folder that root owns, or null.
    std::function<const char*()> heir;
};

struct FilesOfRoot {
    std::size_t count = 0;
    std::size_t kept = 0;  ///< how many of these files chown_root_files() would skip
};
[[nodiscard]] FilesOfRoot count_root_files(const RingFiles& ring);

/// Transfers these files to the folder's owner. Skips private files that the owner could have moved into the folder to
/// trick root into handing them over.
/// @return the number of files transferred
[[nodiscard]] std::size_t chown_root_files(const RingFiles& ring);

}  // namespace anel
