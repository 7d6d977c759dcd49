// A consistent snapshot of a ledger, and the copy steps that full and incremental backups share.
//
// Each step switches between the permissions needed to read the source and those needed to write to `to`.
#pragma once

#include "common/base/progress.hpp"
#include "features/reading/opened_ledger.hpp"

namespace anel {

/// A snapshot holds the ledger's files open, so they stay readable even if the ring deletes them.
struct LedgerSnapshot {
    UntrimmedJournal untrimmed;
    Descriptor checkpoint;
    std::vector<std::unique_ptr<Segment>> segments;
    std::vector<Position> ends;  ///< the end of each segment
    Descriptor index;            ///< the index of output.txt
    Position end;                ///< the end of the last round

    /// The file that will be output.txt in the copy. In the source, it may not have been renamed yet.
    [[nodiscard]] OutputFile newest_file() const {
        return segments.empty() ? OutputFile{} : segments.back()->header().output;
    }
};

/// Takes a snapshot that includes all decided rounds.
[[nodiscard]] Result<LedgerSnapshot> take_snapshot(const LedgerView& view, OutputReader& output);
/// Removes unsynced rounds from the snapshot. If the source lost such a round in a power cut, the backup would no
/// longer match the source's history.
/// @param durable  a round that is known to be durable
[[nodiscard]] Result<void> keep_durable_rounds(LedgerSnapshot& snapshot, Round durable);

/// Returns the manifest of `output`, adjusted to end with the snapshot's newest file.
[[nodiscard]] Manifest manifest_of(const LedgerSnapshot& snapshot, const OutputReader& output);

[[nodiscard]] Result<void> copy_checkpoint(const LedgerSnapshot& snapshot, const Folders& to);
[[nodiscard]] Result<void> copy_segment(const Segment& segment, const Position& end, const Folders& to);
/// Copies the output from file `first` up to the last round, skipping deleted files.
[[nodiscard]] Result<void> copy_output(const LedgerSnapshot& snapshot, const LedgerView& from, OutputReader& output,
                                       std::uint64_t first, const Folders& to, const Progress& progress);
/// Copies text from the journal for any rounds that the ring had not fully written to the output (see classify_text).
[[nodiscard]] Result<void> complete_output(const LedgerSnapshot& snapshot, const Folders& to);
/// Copies settings, keys and named readers, and then `.anel/ledger`.
[[nodiscard]] Result<void> copy_rest(const LedgerSnapshot& snapshot, const LedgerView& from, const Folders& to);

}  // namespace anel
