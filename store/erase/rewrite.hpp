// Erases messages in the output files of a data folder or a backup. Every step can be repeated.
#pragma once

#include <filesystem>

#include "common/base/progress.hpp"
#include "common/reading/source.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

/// Checks that the disk has space for a copy of the largest file that has any of these messages, and for what the erasure adds.
/// Fails like FolderReader::refresh(), or with `unreadable`.
/// @param ring  the data folder, whose disk also needs its reserve
ReadResult<void> check_space_to_erase(const std::filesystem::path& folder, const SequenceSet& sequences,
                                      const std::filesystem::path& ring);

/// Rewrites the files that have these messages, and deletes their word indexes and any temporary copies. Retention and
/// compression may be running, or frozen. The messages must have left the journal, and in a data folder also output.txt.
/// Fails like FolderReader::refresh(), or with `unreadable` if a file is damaged or cannot be replaced. It then still
/// rewrites the other files.
ReadResult<void> erase_in_files(const std::filesystem::path& folder, const SequenceSet& sequences,
                                const Progress& progress);

/// Like erase_in_files(), for a ledger that a restore has just begun, and that nobody else uses yet.
ReadResult<void> erase_in_restored(const std::filesystem::path& folder, const SequenceSet& sequences,
                                   const Progress& progress);

}  // namespace anel
