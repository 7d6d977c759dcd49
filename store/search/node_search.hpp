// Runs searches inside a node, for the feed and the status page.
//
// A search is a series of short steps, each of which the reader must request. The node keeps nothing between two steps,
// so an abandoned search stops by itself, and any node can run the next step.
#pragma once

#include "common/base/log_limit.hpp"
#include "common/os/worker.hpp"
#include "store/read/folder_reader.hpp"
#include "store/search/chunk_search.hpp"

namespace anel {

/// A step ends at the first opportunity after this time.
inline constexpr std::chrono::milliseconds search_step_time{200};

/// Fails with `malformed` if this node cannot apply the filter.
ReadResult<void> check_applicable(const FilterOptions& filter, OutputFormat format);

/// Searches on the calling thread. Not thread-safe.
class FolderSearch {
public:
    explicit FolderSearch(const std::filesystem::path& folder) : reader_{folder} {}
    FolderSearch(const std::filesystem::path& folder, const std::atomic<Round>& known_durable)
        : reader_{folder, known_durable} {}

    /// Loads newly durable rounds, and calls check_applicable().
    /// Fails like FolderReader::refresh() or check_applicable().
    ReadResult<void> prepare(const FilterOptions& filter);
    /// Searches the messages after `cursor`, up to `last` or the end of the ledger. Call prepare() first. Fails like
    /// FolderReader::read(), but only if the very next message is unreadable. Otherwise, it stops before that message.
    ReadResult<MatchList> search(const Cursor& cursor, Sequence last, MessageFilter& filter, const ScanLimits& limits);
    [[nodiscard]] FolderReader& reader() { return reader_; }
    void close();

private:
    FolderReader reader_;
    ChunkPlanner planner_{reader_};
};

/// Runs steps at a low priority, and logs who is searching.
class SearchThread {
public:
    using Step = std::function<void(FolderSearch&)>;

    SearchThread(const std::filesystem::path& folder, const std::atomic<Round>& known_durable);

    /// Queues a step. Call this from one thread only.
    /// @param who  a description such as "key billing", which is logged at most once a minute
    void submit(const std::string& who, Step step);
    [[nodiscard]] std::size_t queued() const { return worker_.queued(); }

private:
    LogLimit log_limit_{std::chrono::minutes{1}, 100};
    FolderSearch folder_;
    Worker worker_{"anel-search", [this] { folder_.close(); }};
};

}  // namespace anel
