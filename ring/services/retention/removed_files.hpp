// A deleted file uses disk space while any process has it open, so a reader can defeat retention.
#pragma once

#include <map>
#include <optional>

#include "common/file_watch.hpp"
#include "ring/os/files.hpp"

namespace anel {

/// The real file system, which also keeps track of the rotated files that it removes.
class RemovedFiles final : public FileSystem {
public:
    int unlink(int folder, const char* name) override;
    /// The size of the files that were removed before this time, and that are still open somewhere.
    [[nodiscard]] std::uint64_t bytes_held(Env::Time removed_before);

private:
    struct Removed {
        std::uint64_t bytes = 0;
        Env::Time at{};
    };
    std::optional<FileWatch> watch_;  ///< created lazily, because inotify instances are limited per user
    std::map<int, Removed> held_;     ///< keyed by watch descriptor
};

}  // namespace anel
