// Keeps the image's node from acking messages that would vanish with its container.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <format>
#include <system_error>

#include "common/base/result.hpp"
#include "common/files/io/mount_root.hpp"

namespace anel {

/// Fails with `folder_unusable` if we run in Anel's image, and the folder is on the container's own file system. Any
/// mount at or above the folder passes, even tmpfs, because somebody has chosen it.
inline Result<void> check_is_on_volume(const std::filesystem::path& data_folder) {
    // Other containers, such as those of CI jobs, may be meant to lose their data.
    if (::access("/etc/anel-image", F_OK) != 0) return {};
    const auto is_mounted = [](const std::filesystem::path& path) {
        struct statx status{};
        return ::statx(AT_FDCWD, path.c_str(), 0, 0, &status) == 0 && is_mount_root(status);
    };
    std::error_code error;
    const auto folder = std::filesystem::canonical(data_folder, error);
    // Opening the folder reports that error. An old kernel does not tell what is mounted.
    if (error || !is_mounted("/proc")) return {};
    for (auto path = folder; path.has_relative_path(); path = path.parent_path()) {
        if (is_mounted(path)) return {};
    }
    return failure(
        ErrorCode::folder_unusable,
        std::format("{} is not on a volume, so its messages would vanish with this container", folder.string()),
        std::format("add -v NAME:{0} to the container, or --tmpfs {0}:uid={1} for a test", folder.string(),
                    ::geteuid()));
}

}  // namespace anel
