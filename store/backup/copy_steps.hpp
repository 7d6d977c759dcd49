// The steps that full and incremental backups share. Each copies a part of a snapshot to the ledger in `to`.
#pragma once

#include "common/base/progress.hpp"
#include "ring/ledger/snapshot.hpp"

namespace anel {

Result<void> copy_journal_file(const JournalFile& file, const Folders& to);

/// Copies the output from file `first` up to the last round, skipping deleted files.
Result<void> copy_output(const LedgerSnapshot& source, std::uint64_t first, const Folders& to,
                         const Progress& progress);

/// Copies text from the journal for any rounds that the ring had not fully written to the output (see classify_text).
Result<void> complete_output(const LedgerSnapshot& source, const Folders& to);

/// Copies settings, keys and named readers, and then `.anel/ledger`.
Result<void> copy_rest(const LedgerSnapshot& source, const Folders& to);

}  // namespace anel
