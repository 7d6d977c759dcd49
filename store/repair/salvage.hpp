// Works out what can be kept of a ledger whose journal, checkpoint, manifest or header is damaged. `anel repair --adopt
// --accept-loss` then starts a new ledger from the result.
//
// A round is kept if an intact record header or index entry has its checksum. All other text stays in the output, but
// readers see a gap in the sequences. For example, the record of round 7 is destroyed, and no checkpoint has indexed it
// yet. Round 6 ends with sequence 20 at byte 600, and round 8 starts with sequence 24 at byte 700. Bytes 600 to 700 are
// then reported as unchecked, and sequences 21 to 23 cannot be read.
#pragma once

#include "store/repair/new_ledger.hpp"
#include "store/repair/surviving_journal.hpp"
#include "store/verify/verify.hpp"

namespace anel {

struct Salvage {
    SurvivingJournal journal;  ///< has only the records that are kept
    /// The format according to the ledger's header, or else its text. It is empty if neither shows it.
    std::optional<OutputFormat> format;
    Manifest manifest;
    LedgerEnd end;
    VerifyReport report;  ///< starts with the damage, followed by everything that could not be verified
};

/// Returns the format of the first line near the start of `bytes` that Anel may have written, or nothing if there is no
/// such line. Fails like OutputReader::read().
Result<std::optional<OutputFormat>> detect_format(const OutputReader& output, const ByteRange& bytes);

/// Changes nothing. Fails with `io_failed`, or like OutputReader::read() or list_readers().
/// @param damage  why the ledger cannot be used
Result<Salvage> plan_salvage(const DataFolder& folders, const Error& damage, const Progress& progress);

}  // namespace anel
