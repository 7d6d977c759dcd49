// Finds the messages that an erasure selects in one folder.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/progress.hpp"
#include "common/reading/matches.hpp"
#include "common/reading/source.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

/// A sender, and a number in the marks of its pieces.
using LineLink = std::pair<std::string, std::string>;
/// How many messages mention these values of the conditions, without meeting them.
using Mentions = std::map<std::vector<std::string>, std::uint64_t>;

/// A message must pass all parts. A line that is stored in pieces is matched whole, and selected whole.
struct ErasureSelection {
    std::optional<SequenceSet> sequences{};
    Search period{};
    FilterOptions filter{};
    /// Those of lines that were selected elsewhere. They select a line whose beginning or end is missing.
    std::set<LineLink> links{};

    [[nodiscard]] bool has_values() const { return !filter.texts.empty() || !filter.conditions.empty(); }
    /// Returns the same selection, for only some of its messages.
    [[nodiscard]] ErasureSelection within(Sequence first, Sequence last) const {
        return {sequences.value_or(SequenceSet::all()).within(first, last), period, filter, links};
    }
};

struct Selected {
    SequenceSet messages;                        ///< those that have their text, and may be erased
    SequenceSet records;                         ///< of erasures, which are never erased
    std::set<std::string, std::less<>> senders;  ///< the client ids of `messages`
    std::set<LineLink> links;                    ///< of the lines among them
    Mentions mentions;
    Sequence end;  ///< the last message of the log when the search began
};

/// Skips deleted files and accepted losses. Fails like FolderReader::read() if any other message cannot be read, or with
/// `unreadable` if a line is too long to be matched.
ReadResult<Selected> select_to_erase(const std::filesystem::path& folder, const ErasureSelection& selection,
                                     const Progress& progress);

}  // namespace anel
