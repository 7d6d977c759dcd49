// Speeds up a filtered read of a data folder by skipping messages that do not match.
//
// The word indexes rule out most archived rounds. The rest are read, verified and searched on all cores, a few chunks
// ahead of the caller. Batches can have gaps, and an empty batch advances the cursor past skipped messages.
//
// On any failure, this class falls back to the underlying source. The caller therefore sees the same messages and
// errors in the same order, except that corruption goes unnoticed in rounds that the index lets us skip.
#pragma once

#include <deque>
#include <future>

#include "ring/services/reading/message_filter.hpp"
#include "ring/services/reading/word_index.hpp"

namespace anel::command {

class FilteredSource final : public MessageSource {
public:
    /// @param source  must outlive this object
    FilteredSource(MessageSource& source, MessageFilter filter) : source_{source}, filter_{std::move(filter)} {}

    /// Enables the fast search for messages up to sequence `last`, which must be durable. All other reads are forwarded
    /// to the source unchanged.
    /// @param folder  the folder that the source reads
    void search_up_to(Sequence last, const std::filesystem::path& folder);

    [[nodiscard]] ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                            std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<Bounds>> find(const Search& search,
                                                         std::chrono::milliseconds wait) override {
        return source_.find(search, wait);
    }
    [[nodiscard]] ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                           std::chrono::milliseconds wait) override {
        return source_.commit_cursor(request, wait);
    }

private:
    /// A range of messages for one thread to search. The search starts at `scan_from`, because the word index shows
    /// that nothing between `begin` and that point can match.
    struct Chunk {
        Cursor begin;
        Cursor scan_from;
        Cursor end;
    };
    /// The matching messages found in one chunk. If a read failed, only the results before the failure are included.
    struct Answers {
        Cursor at;  ///< where the first batch starts
        std::deque<ReadBatch> batches{};
        std::deque<std::string> texts{};  ///< owns the text of the batches' rounds
    };
    struct Task {
        Cursor begin;
        std::future<Answers> answers;
    };

    /// Starts tasks until each reader has one.
    void start_tasks();
    [[nodiscard]] ReadResult<Chunk> plan_chunk(const Cursor& begin);
    /// Advances the cursor past blocks that cannot match. Returns the sequence number at which the next run of possibly
    /// matching blocks ends.
    [[nodiscard]] Sequence skip_blocks(Cursor& cursor);
    [[nodiscard]] static Answers scan(FolderReader& reader, MessageFilter filter, const Chunk& chunk, Sequence last);

    MessageSource& source_;
    MessageFilter filter_;
    WordQuery query_ = filter_.query();
    Sequence last_;
    std::optional<FolderReader> planner_;  ///< used on the caller's thread
    Sequence planner_end_;                 ///< the last durable message known to `planner_`
    std::uint64_t indexed_file_ = 0;
    std::optional<WordIndex> index_;  ///< the current file's word index
    Cursor planned_;                  ///< where the last task ends
    Answers answers_;
    std::deque<FolderReader> readers_;  ///< assigned to tasks round-robin
    std::size_t started_ = 0;
    std::deque<Task> tasks_;  ///< declared after `readers_`, because destroying a task waits for its thread
};

}  // namespace anel::command
