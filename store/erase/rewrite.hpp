// Erases messages in the rotated files of a data folder or a backup. Every step can be repeated.
#pragma once

#include <filesystem>

#include "common/base/progress.hpp"
#include "common/reading/source.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

/// Rewrites the files that have these messages, and deletes their word indexes and any temporary copies. Retention and
/// compression may be running, or frozen. The messages must have left the journal.
/// Fails like FolderReader::refresh(), or with `unreadable` if a file is damaged or cannot be replaced.
/// @return the number of files that have any of the messages
ReadResult<std::size_t> erase_in_files(const std::filesystem::path& folder, const SequenceSet& sequences,
                                       const Progress& progress);

}  // namespace anel
