// Files of the ring that root has put into another user's data folder, by restoring a backup for example. The nodes
// cannot use them, and neither can a command, because it has the rights of that user.
#pragma once

#include <cstddef>
#include <filesystem>

namespace anel::command {

struct FilesOfRoot {
    std::size_t count = 0;
    std::size_t kept = 0;  ///< of these, how many give_files_of_root() would leave alone
};
[[nodiscard]] FilesOfRoot count_files_of_root(const std::filesystem::path& folder);

/// If root runs this, gives them to the owner of the folder, or to the package's user if it is the package's. A file
/// that the owner could have moved there to get at its content stays root's, and so does a folder of a later format.
/// Call it before the data folder is entered. @return how many files it has given
[[nodiscard]] std::size_t give_files_of_root(const std::filesystem::path& folder);

}  // namespace anel::command
