// Searches the text that an erasure cannot change: what is no message of the log, and mirrors.
//
// A line that reads as a message is judged like one. Any other is a hit if it has the values of the filter. Each result is
// a line that names a hit, or what could not be searched, and says what to do.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "store/erase/selection.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {

struct LeftoverSearch {
    const ErasureSelection& selection;
    const SequenceSet& erased;  ///< the messages of this erasure, and of all earlier ones
    bool is_preview = false;    ///< skip what the erasure itself, or a running mirror, would remove
    /// How long a running mirror may take to follow.
    std::chrono::milliseconds timeout{};
};

/// Looks in a data folder or a backup. Fails like FolderReader::refresh().
ReadResult<std::vector<std::string>> find_leftovers(const std::filesystem::path& folder, const LeftoverSearch& search);

/// Fails with `io_failed`.
/// @param folder  a refreshed reader of the mirror's data folder
Result<std::vector<std::string>> find_in_mirror(const ListedCopy& mirror, const FolderReader& folder,
                                                const LeftoverSearch& search);

}  // namespace anel
