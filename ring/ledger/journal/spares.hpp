// `.anel/spare/<number>` holds trimmed segment files for reuse. Freeing a large file stalls every sync on the file
// system, and a reused file needs no new blocks. See docs/internals/decisions/0040 for why reuse is safe.
//
// Spares are only an optimization, so these functions neither sync nor report errors.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "anel/ids.hpp"
#include "common/files/data_folder/folders.hpp"

namespace anel {

/// The maximum number of spares to keep. A spare cannot be reused while any node has it open. A busy ring needs two,
/// because the newest spare is usually still open. The rest allow for late checkpoints, and for idle nodes that keep
/// old segments open.
inline constexpr std::size_t spares_max = 6;
/// Reused files never shrink, and a short segment overwrites only the start of its file. Without an age limit, a large
/// file would keep its size and its old messages forever.
inline constexpr std::chrono::seconds spare_age_max = std::chrono::hours{24};

/// A spare that the caller owns for as long as `handle` is open. No other process can take it or use it as a segment.
struct Spare {
    File handle;
    SegmentNumber name;
};

/// Hard-links a segment into the spare folder. Call this only after a durable checkpoint covers the segment.
void keep_as_spare(const Folders& folders, SegmentNumber trimmed);

/// Claims the newest spare that has no other hard links and that no other process has opened or mapped. It stays in the
/// spare folder until remove_spare() is called. Never blocks.
[[nodiscard]] std::optional<Spare> take_spare(const Folders& folders);

/// Unlinks a spare. Returns true on success, or if it was already gone.
bool remove_spare(const Folders& folders, SegmentNumber name);

/// Deletes the oldest spare if there are more than `keep`, which can take 100 ms. Returns whether one was deleted.
bool remove_oldest_spare(const Folders& folders, std::size_t keep = 0);

/// Calls `attempt` and returns its result. On `disk_full`, deletes the oldest spare and retries until no spares remain.
template <typename Attempt>
[[nodiscard]] auto with_space_of_spares(const Folders& folders, Attempt attempt) {
    while (true) {
        auto result = attempt();
        if (result || result.error().code != ErrorCode::disk_full || !remove_oldest_spare(folders)) return result;
    }
}

/// Deletes all but the newest `keep` spares.
void limit_spares(const Folders& folders, std::size_t keep);

/// Deletes spares that are older than spare_age_max.
/// @param checkpoint  a newly written checkpoint, whose creation time serves as the current time
void remove_aged_spares(const Folders& folders, Round checkpoint);

}  // namespace anel
