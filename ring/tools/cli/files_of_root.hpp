// Finds root-owned ring files in another user's data folder, such as those left by restoring a backup. Neither nodes
// nor commands can use them, because both run with that user's permissions.
#pragma once

#include <cstddef>
#include <filesystem>

namespace anel::command {

struct FilesOfRoot {
    std::size_t count = 0;
    std::size_t kept = 0;  ///< how many of these files give_files_of_root() would skip
};
[[nodiscard]] FilesOfRoot count_files_of_root(const std::filesystem::path& folder);

/// When run as root, transfers these files to the folder's owner. In the Debian package's data folder, the new owner is
/// the package's user. Skips files that the owner could have moved there to gain access, and folders with a newer
/// format. Call this before entering the data folder.
/// @return the number of files transferred
[[nodiscard]] std::size_t give_files_of_root(const std::filesystem::path& folder);

}  // namespace anel::command
