// Speeds up a filtered read of a data folder: it passes over the messages that do not match (docs/decisions/0060).
//
// The word indexes rule out most rounds of archives. The others are read, checked and searched on all cores, a few
// chunks ahead of the caller. Its batches have gaps, and one without rounds moves the cursor over what was passed over.
//
// It reports no error itself. Where anything fails, it asks the plain source, so the caller gets the same messages and
// errors in the same order as without it, except for damage in rounds that an index has ruled out.
#pragma once

#include <deque>
#include <future>

#include "ring/services/reading/word_index.hpp"
#include "ring/tools/read/message_filter.hpp"

namespace anel::command {

class FilteredSource final : public MessageSource {
public:
    /// @param source  outlives this
    FilteredSource(MessageSource& source, MessageFilter filter) : source_{source}, filter_{std::move(filter)} {}

    /// From now on, passes over rounds up to this durable message. Before this call, and after that message, it only
    /// hands requests on. @param folder  that the source reads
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
    /// The work of one thread. An index has ruled out the messages from `begin` to `scan_from`.
    struct Chunk {
        Cursor begin;
        Cursor scan_from;
        Cursor end;
    };
    /// The answers to the reads within a chunk. They end early where a read has failed.
    struct Answers {
        Cursor at;  ///< the first of `batches` continues here
        std::deque<ReadBatch> batches{};
        std::deque<std::string> texts{};  ///< of their rounds
    };
    struct Task {
        Cursor begin;
        std::future<Answers> answers;
    };

    /// Starts tasks until each reader has one.
    void start_tasks();
    [[nodiscard]] ReadResult<Chunk> plan_chunk(const Cursor& begin);
    /// Moves the cursor over blocks that cannot match. @return the last message of the blocks after it that may
    [[nodiscard]] Sequence skip_blocks(Cursor& cursor);
    [[nodiscard]] static Answers scan(FolderReader& reader, MessageFilter filter, const Chunk& chunk, Sequence last);

    MessageSource& source_;
    MessageFilter filter_;
    WordQuery query_ = filter_.query();
    Sequence last_;
    std::optional<FolderReader> planner_;  ///< of the caller's thread
    Sequence planner_end_;                 ///< the last durable message, as that reader knows it
    std::uint64_t indexed_file_ = 0;
    std::optional<WordIndex> index_;  ///< of that file
    Cursor planned_;                  ///< where the last task ends
    Answers answers_;
    std::deque<FolderReader> readers_;  ///< the tasks take them in turn
    std::size_t started_ = 0;
    std::deque<Task> tasks_;  ///< after `readers_`, because destroying a task waits for its thread
};

}  // namespace anel::command
