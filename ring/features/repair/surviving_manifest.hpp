// Reconstructs the manifest of a damaged ledger.
//
// An output file is described by its manifest entry and by the headers of its segments. If all of these are lost, it
// can be placed relative to its neighbor, because its length and the length of its index give its bytes and its rounds.
// A wrong guess does no harm: the checksums in the index then fail, so the text is kept but not served.
#pragma once

#include "ring/features/repair/surviving_journal.hpp"
#include "ring/ledger/output/manifest_file.hpp"

namespace anel {

/// Changes nothing. The last entry of the result describes output.txt.
/// Fails with `io_failed`.
[[nodiscard]] Result<Manifest> reconstruct_manifest(FileSystem& files, const Folders& folders,
                                                    const SurvivingJournal& journal);

/// Returns how many entries the index of an output file has, including damaged ones.
[[nodiscard]] std::uint64_t count_index_entries(const Folders& folders, std::uint64_t file);

}  // namespace anel
