// Finds the messages that match a filter, faster than by reading them all.
#pragma once

#include <algorithm>
#include <map>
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

// Speeds up a filtered read by skipping messages that do not match. Batches can have gaps, and an empty batch advances
// the cursor past skipped messages.
//
// In a folder, whatever the searcher cannot search is read from the underlying source, so the caller must still ask
// passes().

/// All functions can fail like those of MessageSource.
class FilteredSource final : public MessageSource {
public:
    /// Whether the caller is going to read the same messages again.
    enum class Pass { preview, final };

    /// @param source  must outlive this object
    /// @param searcher  null to forward all reads to the source
    FilteredSource(MessageSource& source, FilterOptions filter, std::unique_ptr<Searcher> searcher)
        : source_{source}, filter_{std::move(filter)}, searcher_{std::move(searcher)} {}

    /// Enables the fast search for messages up to sequence `last`, as far as they are within the bounds.
    /// The newest matches of previews are kept, so that the final pass need not search again.
    void search_up_to(Sequence last, const Bounds& bounds, Pass pass) {
        last_ = std::min({last, bounds.last, bounds.end});
        pass_ = pass;
    }
    /// Whether batches contain only matches, apart from rounds that cannot be parsed.
    [[nodiscard]] bool is_exact() const { return searcher_ && searcher_->is_remote(); }
    [[nodiscard]] const MessageFilter& filter() const { return filter_; }
    /// See MessageFilter::passed_piece().
    [[nodiscard]] Sequence passed_piece() const {
        return passed_piece_.value != 0 ? passed_piece_ : filter_.passed_piece();
    }
    /// Whether every message of the last batch is known to match.
    [[nodiscard]] bool has_only_matches() const { return is_batch_filtered_ || filter_.passes_all(); }
    /// @param message  from the last batch
    [[nodiscard]] bool passes(const ParsedMessage& message) {
        return is_exact() || has_only_matches() || filter_.passes(message);
    }

    ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                              std::chrono::milliseconds wait) override;
    ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override {
        return source_.find(search, wait);
    }
    ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                             std::chrono::milliseconds wait) override {
        return source_.commit_cursor(request, wait);
    }

private:
    [[nodiscard]] ReadBatch take_batch(const MatchList& step, Sequence after);
    /// Returns the step that has examined the message after this one, or null.
    [[nodiscard]] const MatchList* step_after(Sequence sequence) const;
    /// Drops the steps that the final pass has left behind, and the oldest ones while they use too much memory.
    void drop_steps(Sequence reached);

    MessageSource& source_;
    MessageFilter filter_;
    std::unique_ptr<Searcher> searcher_;
    bool is_batch_filtered_ = false;
    Sequence last_;
    Sequence passed_piece_;  ///< by the searcher
    Pass pass_ = Pass::final;
    std::map<Sequence, MatchList> steps_;  ///< the searcher's results, by the sequence after which each one starts
    std::size_t kept_bytes_ = 0;           ///< the size of their text
};

}  // namespace anel::command
