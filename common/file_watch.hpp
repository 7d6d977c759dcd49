// Reports when another program changes a file or a folder (inotify). Some file systems do not report such changes, so
// every wait needs a timeout.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>

#include "common/descriptor.hpp"

namespace anel {

class FileWatch {
public:
    FileWatch();

    /// @param events  those of inotify, such as IN_MODIFY   @return whether they will be reported.
    bool add(const std::filesystem::path& path, std::uint32_t events);
    /// For poll(): readable when something has happened; -1 if inotify is not available.
    [[nodiscard]] int descriptor() const { return inotify_.get(); }
    /// Forgets all events so far.
    void clear() const;
    /// Waits until something happens, `most` has passed, or a signal arrives. Then forgets all events.
    void wait(std::chrono::milliseconds most) const;

private:
    Descriptor inotify_;
};

}  // namespace anel
