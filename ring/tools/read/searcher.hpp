// Finds the messages that match a filter, faster than by reading them all.
#pragma once

#include <memory>

#include "ring/services/reading/chunk_search.hpp"

namespace anel::command {

class Searcher {
public:
    Searcher() = default;
    Searcher(const Searcher&) = delete;
    Searcher& operator=(const Searcher&) = delete;
    virtual ~Searcher() = default;

    /// Searches some of the messages after `cursor`, but none after `last`. A result that does not advance the cursor
    /// means that the caller must read the next messages itself. Times out and fails like MessageSource::read().
    [[nodiscard]] virtual ReadResult<std::optional<MatchList>> search(const Cursor& cursor, Sequence last,
                                                                      std::chrono::milliseconds wait) = 0;
    /// Releases all files and threads until the next search.
    virtual void close() {}
};

/// Searches on all cores, a few chunks ahead of the caller. It leaves any error for the caller's own read to report.
[[nodiscard]] std::unique_ptr<Searcher> folder_searcher(const std::filesystem::path& folder,
                                                        const FilterOptions& filter);

}  // namespace anel::command
