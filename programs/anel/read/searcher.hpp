// Finds the messages that match a filter, faster than by reading them all.
#pragma once

#include <memory>

#include "programs/anel/support/chosen_source.hpp"
#include "store/search/chunk_search.hpp"

namespace anel::command {

class Searcher {
public:
    Searcher() = default;
    Searcher(const Searcher&) = delete;
    Searcher& operator=(const Searcher&) = delete;
    virtual ~Searcher() = default;

    /// Searches some of the messages after `cursor`, but none after `last`. A result that does not advance the cursor
    /// means that the caller must read the next messages itself. Times out and fails like MessageSource::read().
    virtual ReadResult<std::optional<MatchList>> search(const Cursor& cursor, Sequence last,
                                                        std::chrono::milliseconds wait) = 0;
    /// Whether nodes do the filtering. The caller then never reads for itself, and a search that starts at or after `last`
    /// waits for new messages.
    [[nodiscard]] virtual bool is_remote() const { return false; }
};

/// Returns a searcher that uses all cores for a folder, or that lets the nodes search. Returns null if all messages
/// match, or if the filter is too large for nodes.
/// @param chosen  its source must outlive the searcher
/// @param stop_after  the last message that the caller wants, even if it has not been written yet
[[nodiscard]] std::unique_ptr<Searcher> make_searcher(const ChosenSource& chosen, const FilterOptions& filter,
                                                      std::optional<Sequence> stop_after);

}  // namespace anel::command
