// Gets the disk space of deleted files back.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "common/base/file_watch.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/folder.hpp"

namespace anel {

// Tracks deleted files that are still open. They continue to use disk space, so a reader can prevent retention from
// freeing it.

/// Deletes rotated files, and keeps track of them until their space is freed.
class RemovedFiles {
public:
    /// Like Folder::remove().
    Result<bool> remove(const Folder& folder, const std::string& name);
    /// Returns the total size of the files that were deleted before this time but are still open in some process.
    [[nodiscard]] std::uint64_t bytes_held(Env::Time removed_before);

private:
    struct Removed {
        std::uint64_t bytes = 0;
        Env::Time at{};
    };
    std::optional<FileWatch> watch_;  ///< created lazily, because inotify instances are limited per user
    std::map<int, Removed> held_;     ///< keyed by watch descriptor
};

/// Like Folder::remove(), but lets `removed` track the file, unless it is null.
inline Result<bool> remove_tracked(RemovedFiles* removed, const Folder& folder, const std::string& name) {
    return removed != nullptr ? removed->remove(folder, name) : folder.remove(name);
}

// Frees a deleted file's space gradually, because freeing blocks stalls all syncs on the disk.

inline constexpr std::uint64_t free_step_bytes = 4 << 20;

/// Truncates a deleted file in small steps. This first waits for other processes to close the file, because if one of
/// them were the last to close it, all blocks would be freed at once. Nodes close deleted files within a second. A file
/// that stays open elsewhere, or has another hard link, is not truncated. The unlink must already be durable.
/// @param pause  sleeps for about 10 ms; returns false to free the rest at once
/// @param waits  whether to wait for other processes. It is set to false after a timeout, so that the caller does not
///     wait again for each remaining file.
/// @return false if `pause` returned false
inline bool free_in_steps(File file, const std::function<bool()>& pause, bool& waits) {
    constexpr int sole_opener_retries_max = 120;
    if (!file.valid()) return true;
    for (int pauses = 0;; ++pauses) {
        const auto is_alone = file.is_sole_opener();
        if (is_alone == true) break;
        if (pauses == sole_opener_retries_max) waits = false;
        if (!is_alone || !waits) return true;
        if (!pause()) return false;
    }
    const auto status = file.status();
    for (auto bytes = status && status->link_count == 0 ? status->bytes : 0; bytes > free_step_bytes;) {
        bytes -= free_step_bytes;
        if (!file.truncate(bytes)) break;
        if (!pause()) return false;
    }
    return true;
}

}  // namespace anel
