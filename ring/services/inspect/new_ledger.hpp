// A new ledger replaces one that can no longer vouch for output.txt, and continues where that one ended.
//
// It is an ordinary ledger, as if a checkpoint had just trimmed its journal: one empty segment, and a checkpoint with
// the last round and all sessions. So nodes that start on it need to know nothing about the repair.
#pragma once

#include "ring/ledger/journal/round_index.hpp"
#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Where the old ledger ended.
struct LedgerEnd {
    SegmentNumber segment;  ///< its newest; 0: none
    Epoch epoch;
    Position at;                         ///< of the last round; where its text ends does not matter here
    Snapshot sessions;                   ///< after that round
    IndexWriter index;                   ///< of the rounds in its journal
    IndexEntry entry;                    ///< of the last of those
    std::vector<TextSum> gaps;           ///< of its newest checkpoint
    std::uint64_t unnumbered_bytes = 0;  ///< text after the last round that stays
};

/// Begins the new ledger after the last byte of the output, which ends with a line feed. All earlier text is accepted
/// as it is now, and gets checksums. If the process dies in here, the old ledger is still there, or
/// finish_replacement() completes the new one.
/// @param id  of the new ledger
/// @return the name of the folder that has the old ledger from now on
[[nodiscard]] Result<std::string> replace_ledger(const LedgerView& old, const OutputReader& output,
                                                 const LedgerEnd& end, LedgerId id);

/// Completes a replacement that was interrupted after the old ledger lost its name and before the new one got it.
[[nodiscard]] Result<void> finish_replacement(FileSystem& files, const Folders& folders);

}  // namespace anel
