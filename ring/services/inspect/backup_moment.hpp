// A ledger at one moment, and the steps that copy it. A new backup and an update share them.
//
// Each step reads with the rights for its source, and writes with the rights for `to`.
#pragma once

#include "ring/services/inspect/progress.hpp"
#include "ring/services/reading/opened_ledger.hpp"

namespace anel {

/// All its files are open, so they stay readable here when the ring removes them.
struct LedgerMoment {
    UntrimmedJournal untrimmed;
    Descriptor checkpoint;
    std::vector<std::unique_ptr<Segment>> segments;
    std::vector<Position> ends;  ///< of these segments
    Descriptor index;            ///< of the file that is output.txt
    Position end;                ///< of the last round

    /// The file that is output.txt in a copy. In the original it may still be waiting for that name.
    [[nodiscard]] OutputFile newest_file() const {
        return segments.empty() ? OutputFile{} : segments.back()->header().output;
    }
};

/// The moment has all rounds that are decided.
[[nodiscard]] Result<LedgerMoment> hold_moment(const LedgerView& view, OutputReader& output);
/// Leaves out the last rounds that a power cut could still take from the original. A backup that had one of those would
/// then be of another history. @param durable  a round that is known to be durable
[[nodiscard]] Result<void> keep_durable_rounds(LedgerMoment& moment, Round durable);

/// The files of the moment, as far as `output` knows them.
[[nodiscard]] Manifest manifest_of(const LedgerMoment& moment, const OutputReader& output);

/// The first page of a segment in a copy, which has this many slots.
[[nodiscard]] Bytes words_of_copy(const Segment& segment, std::uint64_t slots);

[[nodiscard]] Result<void> copy_checkpoint(FileSystem& files, const LedgerMoment& moment, const Folders& to);
[[nodiscard]] Result<void> copy_segment(FileSystem& files, const Segment& segment, const Position& end,
                                        const Folders& to);
/// Copies the files of the output from number `first` on, up to the last round, unless they were removed.
[[nodiscard]] Result<void> copy_output(const LedgerMoment& moment, const LedgerView& from, OutputReader& output,
                                       std::uint64_t first, const Folders& to, const Progress& progress);
/// Gives the copy the text that a reader of the original would take from the journal: that of the last round, whose
/// holder may not have written it yet, and whatever the page cache has lost.
[[nodiscard]] Result<void> complete_output(FileSystem& files, const LedgerMoment& moment, const Folders& to);
/// Copies settings, keys and named readers, and then `.anel/ledger`.
[[nodiscard]] Result<void> copy_rest(const LedgerMoment& moment, const LedgerView& from, const Folders& to);

/// The mode of a file or folder; 0 if it is gone.
[[nodiscard]] mode_t rights_of(int folder, const std::string& name);

}  // namespace anel
