// Reconstructs the manifest of a damaged ledger.
//
// An output file is described by its manifest entry and by the headers of its segments. If all of these are lost, it
// can be placed relative to its neighbor, because its length and the length of its index give its bytes and its rounds.
// A wrong guess does no harm: the checksums in the index then fail, so the text is kept but not served.
#pragma once

#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/output/output_reader.hpp"
#include "store/repair/surviving_journal.hpp"

namespace anel {

/// Changes nothing. The last entry of the result describes output.txt.
/// Fails with `io_failed`.
Result<Manifest> reconstruct_manifest(const Folders& folders, const SurvivingJournal& journal);

/// Checks that the manifest's last entry describes output.txt. If it has lost entries, it describes an older file, and
/// healing would overwrite output.txt with that file's text, and give that file the index entries of later rounds.
/// Fails with `ledger_damaged` then, or like read_surviving_journal().
Result<void> check_manifest_is_whole(const LedgerView& view, const OutputReader& output);

/// Returns how many entries the index of an output file has, including damaged ones.
[[nodiscard]] std::uint64_t count_index_entries(const Folders& folders, std::uint64_t file);

}  // namespace anel
