// What a node checks before it uses a ledger. If something other than the ring has changed the files, the error says
// what happened and what to do.
#pragma once

#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/journal/ledger_file.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// For a folder without `.anel/ledger`: checks that no other part of a ledger is there either. `ledger_damaged`.
[[nodiscard]] Result<void> check_no_remains(FileSystem& files, const Folders& folders);

/// Checks that the folders of a ledger are there. `ledger_damaged`.
[[nodiscard]] Result<void> check_inner_folders(Folders& folders);

/// Checks that `.anel/ledger` and output.txt are still the same files, and not copies. `modified_externally`.
[[nodiscard]] Result<void> check_files(const Folders& folders, const LedgerFile& file, const OutputReader& output);

/// Which file must have output.txt's name while `file` is the newest.
[[nodiscard]] const FileIdentity& output_of(const LedgerIdentity& identity, const OutputFile& file);

/// Checks that the files are not copies, that output.txt was not shortened, and that its end was not changed.
/// `modified_externally`, `ledger_damaged`. `folder_unusable`: the ledger was moved.
/// @param mark  of the newest checkpoint, read before `output` was opened: since then a running ring may have started a
/// new file and made a checkpoint there
[[nodiscard]] Result<void> check_start(const Folders& folders, const LedgerFile& file,
                                       const std::optional<CheckpointMark>& mark, const OutputReader& output);

/// Whether the folder is a copy of a replicated log (ring/services/replicated). A backup of it is not.
[[nodiscard]] Result<bool> is_replica(const Folders& folders);
/// Checks that the folder is not such a copy. Without that log, a node would decide other rounds with the same numbers.
/// `folder_unusable`.
[[nodiscard]] Result<void> check_is_no_replica(const Folders& folders);

[[nodiscard]] tl::unexpected<Error> output_is_missing(const Folders& folders);

/// Checks that there are no rotated files of an earlier ledger: this ledger will need their names for its own files.
[[nodiscard]] Result<void> check_no_rotated_files(const Folders& folders);

}  // namespace anel
