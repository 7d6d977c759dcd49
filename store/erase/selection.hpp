// Finds the messages that an erasure selects in one folder.
#pragma once

#include <filesystem>
#include <optional>

#include "common/base/progress.hpp"
#include "common/reading/matches.hpp"
#include "common/reading/source.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

/// A message must pass all parts.
struct ErasureSelection {
    std::optional<SequenceSet> sequences{};
    Search period{};
    FilterOptions filter{};
};

struct Selected {
    SequenceSet messages;  ///< those that have their text, and may be erased
    SequenceSet records;   ///< of erasures, which are never erased
};

/// Skips deleted files and accepted losses. Fails like FolderReader::read() if any other message cannot be read.
ReadResult<Selected> select_to_erase(const std::filesystem::path& folder, const ErasureSelection& selection,
                                     const Progress& progress);

}  // namespace anel
