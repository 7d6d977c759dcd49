// Keeps the image's node from acking messages that would vanish with its container.
#pragma once

#include <filesystem>

#include "common/base/result.hpp"

namespace anel {

/// Fails with `folder_unusable` if we run in Anel's image, and the folder is on the container's own file system. Any
/// mount at or above the folder passes, even tmpfs, because somebody has chosen it.
Result<void> check_is_on_volume(const std::filesystem::path& data_folder);

}  // namespace anel
