// Finds root-owned ring files in another user's data folder, such as those left by restoring a backup. Neither nodes
// nor commands can use them, because both run with that user's permissions.
#pragma once

#include <cstddef>
#include <filesystem>

namespace anel::command {

struct FilesOfRoot {
    std::size_t count = 0;
    std::size_t kept = 0;  ///< how many of these files chown_root_files() would skip
};
[[nodiscard]] FilesOfRoot count_root_files(const std::filesystem::path& folder);

/// When run as root, transfers these files to the folder's owner. In the Debian package's data folder, the new owner is
/// the package's user. Skips private files that the owner could have moved into the folder to trick root into handing
/// them over. Does nothing if the folder has the format of a later release. Call this before
/// enter_data_folder(), which drops root privileges.
/// @return the number of files transferred
[[nodiscard]] std::size_t chown_root_files(const std::filesystem::path& folder);

}  // namespace anel::command
