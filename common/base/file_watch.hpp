// Reports when another program changes a file or a folder (inotify). Some file systems do not report such changes, so
// every wait needs a timeout.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>

#include "common/base/descriptor.hpp"

namespace anel {

class FileWatch {
public:
    FileWatch();

    /// Watches `path` for inotify events such as IN_MODIFY. Returns false if the watch could not be added.
    bool add(const std::filesystem::path& path, std::uint32_t events);
    /// Returns a descriptor that is readable while events are pending, or -1 if inotify is unavailable.
    [[nodiscard]] int descriptor() const { return inotify_.get(); }
    /// Discards all pending events.
    void clear() const;
    /// Waits for an event, a signal or the timeout, and then discards all pending events.
    void wait(std::chrono::milliseconds timeout) const;

private:
    Descriptor inotify_;
};

}  // namespace anel
