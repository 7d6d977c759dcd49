// Gives the space of a removed file back in small steps, because all syncs of a disk wait while it frees blocks.
#pragma once

#include <cerrno>
#include <cstdint>
#include <functional>

#include "ring/os/files.hpp"

namespace anel {

inline constexpr std::uint64_t free_step_bytes = 4 << 20;

/// Whoever closes a removed file last frees all of it at once. So this waits for the others: a node closes it within a
/// second. A file that is still open elsewhere after that, or that has another name, is left as it is.
/// The removal of the file's name must be durable.
/// @param pause  waits some 10 ms; false: free the rest at once
/// @param waits  for a caller that removes several files. It becomes false after a wait in vain, so that a reader which
///               keeps all of them open delays the caller only once
/// @return false: `pause` returned false
inline bool free_in_steps(FileSystem& files, Descriptor file, const std::function<bool()>& pause, bool& waits) {
    constexpr int pauses_for_others = 120;
    if (!file.valid()) return true;
    for (int pauses = 0; !files.has_alone(file.get()); ++pauses) {
        if (pauses == pauses_for_others) waits = false;
        if (errno != EAGAIN || !waits) return true;
        if (!pause()) return false;
    }
    const auto status = status_at(file.get(), "");
    for (auto bytes = status && status->names == 0 ? status->bytes : 0; bytes > free_step_bytes;) {
        bytes -= free_step_bytes;
        if (files.shorten(file.get(), static_cast<off_t>(bytes)) != 0) break;
        if (!pause()) return false;
    }
    return true;
}

}  // namespace anel
