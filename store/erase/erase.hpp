// Erases messages from a data folder beside its running ring, and from backups (docs/internals/decisions/0068).
//
// All functions can be interrupted and called again. They fail like FolderReader::read(), or with `unreadable`.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>

#include "common/base/progress.hpp"
#include "common/reading/source.hpp"
#include "ring/ledger/data_folder.hpp"
#include "store/read/erased_list.hpp"

namespace anel {

struct EraseOptions {
    /// Stores the record of the erasure in the log, and then rotates the output.
    std::function<ReadResult<void>(const Erasure&)> record_and_rotate;
    std::chrono::milliseconds timeout;  ///< for the ring to trim its journal, or for a backup to be free
    Progress progress = no_progress;
};

/// Notes the erasure in `.anel/erasing`, and carries it out. The caller must hold lock_out_rewrites().
/// @return the number of files that have any of its messages
ReadResult<std::size_t> erase_in_folder(const Folders& folders, const Erasure& erasure, const EraseOptions& options);

/// Erases messages that are already erased in the folder. It first updates a backup that is incremental, or whose
/// journal or output.txt has one of them, because those cannot be rewritten.
ReadResult<void> erase_in_backup(const std::filesystem::path& folder, const std::filesystem::path& backup,
                                 const SequenceSet& sequences, const EraseOptions& options);

/// Waits until no update is running, and returns the backup with its lock.
ReadResult<DataFolder> lock_backup(const std::filesystem::path& backup, LockKind kind,
                                   std::chrono::milliseconds timeout);
/// Returns the listed messages that are in the journal or in output.txt.
Result<SequenceSet> listed_at_end(const std::filesystem::path& folder, const SequenceSet& listed);

}  // namespace anel
