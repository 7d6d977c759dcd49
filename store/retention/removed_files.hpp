// Tracks deleted files that are still open. They continue to use disk space, so a reader can prevent retention from
// freeing it.
#pragma once

#include <map>
#include <optional>

#include "common/base/file_watch.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/folder.hpp"

namespace anel {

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

}  // namespace anel
