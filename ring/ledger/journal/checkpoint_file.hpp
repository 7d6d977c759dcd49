// `.anel/checkpoint/<round>` stores the sessions and idempotency keys after a durable round, and where that round ends
// in the journal and the output. Startup needs nothing older, so earlier segments can be deleted.
#pragma once

#include "common/files/data_folder/folders.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/index/text_sums.hpp"

namespace anel {

/// The position at the end of a checkpoint's round.
struct CheckpointEnd {
    Round round;
    Sequence sequence;
    WallTime wall_us = 0;
    SegmentNumber segment;         ///< the oldest segment that is still needed
    std::uint64_t output_end = 0;  ///< a byte offset
    std::uint64_t hash = 0;        ///< the hash of the round's record
    /// Hash of the 64 KiB before output_end, or 0 if that text is no longer in output.txt.
    std::uint64_t tail_hash = 0;
    Round rising_from{};  ///< see IndexEntry::rising_from
    friend bool operator==(const CheckpointEnd&, const CheckpointEnd&) = default;
};
/// A checkpoint without its sessions.
struct CheckpointMark : CheckpointEnd {
    std::vector<TextSum> gaps;  ///< checksums of earlier text that belongs to no round; usually empty
    friend bool operator==(const CheckpointMark&, const CheckpointMark&) = default;
};

struct Checkpoint {
    CheckpointMark mark;
    Snapshot snapshot;
};

/// Writes and syncs a checkpoint. Also succeeds if another node has already written one for the same round.
/// Fails with `disk_full`, `io_failed` or `sync_failed`.
/// @param replaces  overwrites one for the same round; no node may be running
Result<void> write_checkpoint(const Folders& folders, LedgerId ledger, const Checkpoint& checkpoint,
                              bool replaces = false);

/// Returns the newest valid checkpoint, if any.
/// Fails with `io_failed`, or with `unsupported` for another format version. A damaged checkpoint is skipped.
Result<std::optional<Checkpoint>> newest_checkpoint(const Folders& folders, LedgerId ledger);
/// Reads an open checkpoint. Returns nullopt if it is damaged. Fails like newest_checkpoint().
Result<std::optional<Checkpoint>> read_checkpoint(const File& file, LedgerId ledger, Round round);
/// A checkpoint that is open, but whose sessions and keys have not been read.
struct UnreadCheckpoint {
    CheckpointMark mark;
    std::function<Result<Snapshot>()> read;  ///< fails like newest_checkpoint(), or with `ledger_damaged`
};
/// Returns the newest checkpoint only if it has more keys than a quiet ring keeps. Fails like newest_checkpoint().
Result<std::optional<UnreadCheckpoint>> newest_if_large(const Folders& folders, LedgerId ledger);
/// Like newest_checkpoint(), but does not read the sessions.
/// Fails like newest_checkpoint().
Result<std::optional<CheckpointMark>> newest_mark(const Folders& folders, LedgerId ledger);

/// Returns the error to report when the newest checkpoint has a valid header but unreadable sessions.
[[nodiscard]] std::unexpected<Error> checkpoint_is_damaged(const Folders& folders);

/// Deletes the checkpoints before `mark`, and moves obsolete segments to the spare folder for reuse. No sync is needed:
/// if a segment reappears after a power cut, the checkpoint shows that it is obsolete.
/// Fails with `io_failed`.
Result<void> trim_below(const Folders& folders, const CheckpointMark& mark);

}  // namespace anel
