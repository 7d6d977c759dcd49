// Gives the space of a removed file back in small steps, because all syncs of a disk wait while it frees blocks.
#pragma once

#include <cstdint>
#include <functional>

#include "ring/ledger/disk/files.hpp"

namespace anel {

inline constexpr std::uint64_t free_step_bytes = 4 << 20;

/// The removal of the file's name must be durable. A file that has another name, or that somebody else has open, is left
/// as it is.
/// @param pause  called between two steps; false: free the rest at once   @return false: it has said so
inline bool free_in_steps(FileSystem& files, Descriptor file, const std::function<bool()>& pause) {
    if (!file.valid() || !files.has_alone(file.get())) return true;
    const auto status = status_at(file.get(), "");
    for (auto bytes = status && status->names == 0 ? status->bytes : 0; bytes > free_step_bytes;) {
        bytes -= free_step_bytes;
        if (files.shorten(file.get(), static_cast<off_t>(bytes)) != 0) break;
        if (!pause()) return false;
    }
    return true;
}

}  // namespace anel
