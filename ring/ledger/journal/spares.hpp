// `.anel/spare/<number>`: the files of trimmed segments, to be reused as new segments. Freeing a large file makes every
// sync on its file system wait, and a file that is used again needs no new blocks. docs/decisions/0040 has the argument
// why this is safe.
//
// Nothing depends on a spare, so nothing here is synced and no error is reported: without one, a new file is made.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "anel/ids.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// A busy ring needs two, because its writers keep the last trimmed segment open. The others cover a checkpoint that is
/// late, and nodes that write rarely: each of them keeps open the segment that it has seen last.
inline constexpr std::size_t spares_max = 6;
/// A file never shrinks, and a short segment writes only over its start. Without an age limit, a file that was once
/// large would keep its size and its old messages for ever.
inline constexpr std::chrono::seconds spare_age_max = std::chrono::hours{24};

/// A spare that belongs to the caller for as long as it stays open: no other process can take it, and none knows it as
/// a segment.
struct Spare {
    Descriptor fd;
    SegmentNumber name;
};

/// Gives a segment a second name as a spare. Only after a checkpoint that covers it is durable.
void keep_as_spare(FileSystem& files, const Folders& folders, SegmentNumber trimmed);

/// The newest spare that nobody else has open, mapped or linked. It keeps its name until remove_spare(). Never waits.
[[nodiscard]] std::optional<Spare> take_spare(FileSystem& files, const Folders& folders);

/// Takes the name away. True: it is gone, whoever removed it.
bool remove_spare(FileSystem& files, const Folders& folders, SegmentNumber name);

/// Removes the oldest spare, if there are more than `keep`. That may take a tenth of a second. False: none was removed.
bool remove_oldest_spare(FileSystem& files, const Folders& folders, std::size_t keep = 0);

/// Returns the Result of `attempt`. That is `disk_full` only when no spare is left: until then, the oldest one is
/// removed, and `attempt` is called again.
template <typename Attempt>
[[nodiscard]] auto with_space_of_spares(FileSystem& files, const Folders& folders, Attempt attempt) {
    while (true) {
        auto result = attempt();
        if (result || result.error().code != ErrorCode::disk_full || !remove_oldest_spare(files, folders))
            return result;
    }
}

/// Removes all but the newest `keep`.
void limit_spares(FileSystem& files, const Folders& folders, std::size_t keep);

/// Removes those whose files are older than spare_age_max.
/// @param checkpoint  was just made, so its creation time serves as the current time
void remove_aged_spares(FileSystem& files, const Folders& folders, Round checkpoint);

}  // namespace anel
