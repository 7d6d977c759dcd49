// The verification steps that do not need the journal: checking that the output files exist and that old text matches its
// checksums.
//
// All functions can fail like those of OutputReader.
#pragma once

#include "ring/ledger/snapshot.hpp"
#include "store/verify/verify.hpp"

namespace anel {

/// The command that heals text and index entries that are no longer in the journal. The operator fills in BACKUP.
[[nodiscard]] std::string heal_command(const std::filesystem::path& folder);

/// Checks that the output files form an unbroken sequence. The oldest may be missing. Skips files that end before
/// `from`.
Result<void> verify_manifest(const Folders& folders, const OutputReader& output, const TextEnd& from,
                             VerifyReport& report);

/// Checks the text and index between `from` and the start of the journal, skipping deleted files.
Result<void> verify_older_text(const LedgerSnapshot& snapshot, const TextEnd& from, const Progress& progress,
                               VerifyReport& report);

/// Mentions any text that recovery has removed from the output, unless the report already does.
void report_discarded_text(const Folders& folders, VerifyReport& report);

/// Reports the files in which verification has found a bad block. That is a fault even if the block held only zeros,
/// because nodes do not read around it.
void report_bad_blocks(const DataFolder& folder, VerifyReport& report);

/// Compares each word index with the messages in its archive. Missing indexes are not reported.
void verify_word_indexes(const LedgerView& view, VerifyScope scope, const Progress& progress, VerifyReport& report);

/// Fills in the description and hint for each finding about an output file or index. Drops findings about indexes that
/// retention has deleted.
Result<void> explain_findings(const LedgerView& view, const OutputReader& output, VerifyReport& report);

}  // namespace anel
