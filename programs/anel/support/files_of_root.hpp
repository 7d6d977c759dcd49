// Applies root_files.hpp to a data folder, with the names of a ring and the user of the Debian package.
#pragma once

#include <cstddef>
#include <filesystem>
#include "common/files/users/root_files.hpp"

namespace anel::command {

[[nodiscard]] FilesOfRoot count_root_files(const std::filesystem::path& folder);

/// Does nothing unless it is run as root, or if the folder has the format of a later release. Call this before
/// enter_data_folder(), which drops root privileges.
/// @return the number of files transferred
[[nodiscard]] std::size_t chown_root_files(const std::filesystem::path& folder);

}  // namespace anel::command
