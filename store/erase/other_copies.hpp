// Finds the copies that an erasure knows of, but does not change. Each result is a line that says what to do.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "store/erase/selection.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {

/// Looks in the data folder for what repairs have set aside, and for other files that are named like output.
/// Fails with `io_failed`.
/// @param reader  must have been refreshed
Result<std::vector<std::string>> find_copies_aside(const FolderReader& reader, const SequenceSet& erased);

/// Looks into each incremental backup that has a hold on the folder. Fails like list_readers().
Result<std::vector<std::string>> find_backups_with(const Folders& folders, const SequenceSet& erased,
                                                   const ErasureSelection& selection,
                                                   std::chrono::milliseconds timeout);

}  // namespace anel
