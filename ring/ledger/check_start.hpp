// The checks that a node runs before it uses a ledger. If the files were modified externally, the error explains what
// happened and how to fix it.
//
// All functions can fail with `io_failed`.
#pragma once

#include "ring/ledger/data_folder.hpp"
#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/journal/segment.hpp"
#include "ring/ledger/ledger_file.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Fails with `ledger_damaged` if a folder without `.anel/ledger` contains other parts of a ledger.
/// Also fails like LedgerFile::open().
Result<void> check_no_remains(const DataFolder& folders);
/// Explains why a folder has no ledger. The code is `folder_unusable`, or that of check_no_remains().
[[nodiscard]] std::unexpected<Error> ledger_is_missing(const DataFolder& folders);

/// Fails with `ledger_damaged` if the journal or checkpoint folder is missing.
Result<void> check_inner_folders(DataFolder& folders);

/// Fails with `modified_externally` if `.anel/ledger` or output.txt is a copy rather than the original file.
/// Fails with `ledger_damaged` if the manifest has lost its newest entries.
Result<void> check_files(const DataFolder& folders, const LedgerFile& file, const OutputReader& output);

/// Fails with `ledger_damaged` if the newest segment of a live folder is a backup's partial copy. Recovery would
/// otherwise mistake the text of all later rounds for the remains of a power cut.
Result<void> check_not_from_backup(const Folders& folders, const Segment& newest);

/// Returns the identity that output.txt must have while `file` is the newest output file.
[[nodiscard]] const FileIdentity& output_of(const LedgerIdentity& identity, const OutputFile& file);

/// Checks that the files are the originals, and that output.txt was neither truncated nor modified near its end. Fails
/// with `modified_externally` or `ledger_damaged`.
/// @param mark  the newest checkpoint. Read it before opening `output`, because a running ring may start a new file and
/// checkpoint it in the meantime.
Result<void> check_start(const DataFolder& folders, const LedgerFile& file, const std::optional<CheckpointMark>& mark,
                         const OutputReader& output);

[[nodiscard]] std::unexpected<Error> output_is_missing(const DataFolder& folders);

/// Whether Anel would give this name to a rotated file or an archive.
[[nodiscard]] bool is_rotated_name(const std::string& name);
/// Checks that no rotated files remain from an earlier ledger, because the new ledger will need their names.
/// Fails with `folder_unusable` if there is one.
Result<void> check_no_rotated_files(const Folders& folders);

}  // namespace anel
