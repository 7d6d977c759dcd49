// Replaces a ledger that no longer matches output.txt with a new ledger that continues from its last round.
//
// The new ledger has one empty segment and a checkpoint, just like an ordinary ledger whose old segments have been
// deleted. Nodes therefore need no special handling for it.
#pragma once

#include <functional>

#include "ring/ledger/index/round_index.hpp"
#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_reader.hpp"
#include "ring/ledger/snapshot.hpp"

namespace anel {

/// Where the old ledger ended.
struct LedgerEnd {
    SegmentNumber segment;  ///< the newest segment, or 0
    Epoch epoch;
    Position at;                         ///< the position after the last round; `output_end` is ignored
    Snapshot sessions;                   ///< the session table after the last round
    IndexWriter index;                   ///< index entries for the rounds in the journal
    IndexEntry entry;                    ///< the last round's index entry
    std::vector<TextSum> gaps;           ///< the gaps recorded in the newest checkpoint
    std::uint64_t unnumbered_bytes = 0;  ///< the size of the text kept after the last round
    /// How many of the last sequences before `at` are only reserved for messages that the ledger has lost. Clients are
    /// told that these are lost.
    std::uint64_t skipped_messages = 0;
    /// Set if the new ledger is rebuilt from the text, and does not descend from the old one. It writes the index and the
    /// settings, after the old ledger's keys, settings and named readers have been copied.
    std::function<Result<void>(const Folders& fresh)> rebuild;
};

using PutText = std::function<Result<void>(std::string_view text, std::uint64_t offset, const OutputFile&)>;
/// Replays the journal, and passes its text and padding to `put`. Fails like that, or like LedgerSnapshot::walk_journal().
Result<LedgerEnd> read_ledger_end(const LedgerSnapshot& snapshot, const PutText& put);

/// Durably adds the empty segment that follows `end`, and returns the end of a checkpoint that needs no earlier one.
/// Fails with `disk_full`, `io_failed` or `sync_failed`.
/// @param header  has the ledger, the boot and the place in the output
Result<CheckpointEnd> begin_segment(const Folders& folders, SegmentHeader header, const LedgerEnd& end);

/// Heals a new ledger that is not in place yet, and returns the idempotency keys of the copy that it was healed from.
using HealNewLedger = std::function<Result<std::vector<StoredKey>>(const LedgerView&, const CheckpointMark&)>;

/// Starts a new ledger with this `id` at the end of the output, which must end with a line feed. All existing text is
/// accepted and checksummed as it is. After a crash, either the old ledger is still in place or finish_replacement()
/// completes the new one.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, with `modified_externally` if the output changes meanwhile, or
/// like copy_side_files() or `heal`.
/// @param heal  if set, runs before the ledger forgets the idempotency keys of lost messages
/// @return the name of the folder to which the old ledger was moved
Result<std::string> replace_ledger(const LedgerView& old, const OutputReader& output, const LedgerEnd& end, LedgerId id,
                                   const HealNewLedger& heal);

/// Whether a replacement was interrupted between moving the old ledger aside and renaming the new one.
/// Fails with `io_failed`.
Result<bool> has_unfinished_replacement(const Folders& folders);
/// Completes such a replacement.
/// Fails with `disk_full`, `io_failed` or `sync_failed`.
Result<void> finish_replacement(const Folders& folders);

}  // namespace anel
