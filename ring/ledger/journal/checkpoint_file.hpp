// `.anel/checkpoint/<round>`: the session table after a durable round, and where that round ends in journal and output.
// A start needs nothing older, so the journal before it may be removed.
#pragma once

#include "ring/core/ledger.hpp"
#include "ring/ledger/journal/text_sums.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// Where the round of a checkpoint ends.
struct CheckpointEnd {
    Round round;
    Sequence sequence;
    WallTime wall_us = 0;
    SegmentNumber segment;         ///< the journal is needed from here on; lower segments may be trimmed
    std::uint64_t output_end = 0;  ///< bytes
    std::uint64_t hash = 0;        ///< of the round's record
    std::uint64_t tail_hash = 0;   ///< of the last 64 KiB of output before output_end; 0: that text was removed
    Round rising_from{};           ///< as in the round's entry of the index
    friend bool operator==(const CheckpointEnd&, const CheckpointEnd&) = default;
};
/// A checkpoint without its sessions.
struct CheckpointMark : CheckpointEnd {
    std::vector<TextSum> gaps;  ///< of the text before output_end that belongs to no round; mostly there is none
    friend bool operator==(const CheckpointMark&, const CheckpointMark&) = default;
};

struct Checkpoint {
    CheckpointMark mark;
    Snapshot snapshot;
};

/// Makes the checkpoint, durably. If another node made one of the same round, that one will do.
[[nodiscard]] Result<void> write_checkpoint(FileSystem& files, const Folders& folders, LedgerId ledger,
                                            const Checkpoint& checkpoint);

/// The checkpoint of the highest round that is valid; none: there is none.
[[nodiscard]] Result<std::optional<Checkpoint>> newest_checkpoint(FileSystem& files, const Folders& folders,
                                                                  LedgerId ledger);
/// The same, without reading the sessions.
[[nodiscard]] Result<std::optional<CheckpointMark>> newest_mark(FileSystem& files, const Folders& folders,
                                                                LedgerId ledger);

/// The error for a newest checkpoint whose header can be read, but whose sessions cannot.
[[nodiscard]] tl::unexpected<Error> checkpoint_is_damaged(const Folders& folders);

/// Removes older checkpoints, and the segments that this one makes obsolete. Their files become spares. None of it
/// has to be durable: if a power cut brings back the name of a segment, the checkpoint says that it does not count.
[[nodiscard]] Result<void> trim_below(FileSystem& files, const Folders& folders, const CheckpointMark& mark);

}  // namespace anel
