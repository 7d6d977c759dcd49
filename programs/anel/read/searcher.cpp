#include "programs/anel/read/searcher.hpp"

#include <algorithm>
#include <future>
#include <thread>

#include "client/src/feed_source.hpp"
#include "common/base/thread_name.hpp"

namespace anel::command {
namespace {

constexpr unsigned scan_threads_max = 16;

/// Searches a few chunks ahead of the caller. It leaves any error for the caller's own read to report.
class FolderSearcher final : public Searcher {
public:
    FolderSearcher(const std::filesystem::path& folder, const FilterOptions& filter)
        : folder_{folder}, filter_{filter}, planning_{folder} {}

    ReadResult<std::optional<MatchList>> search(const Cursor& cursor, Sequence last,
                                                std::chrono::milliseconds) override {
        if (!tasks_.empty() && tasks_.front().begin != cursor) tasks_.clear();
        if (tasks_.empty()) planned_ = cursor;
        start_tasks(last);
        if (tasks_.empty()) return MatchList{cursor, {}};
        auto found = tasks_.front().found.get();
        tasks_.pop_front();
        return found;
    }

private:
    struct Task {
        Cursor begin;
        std::future<MatchList> found;
    };

    /// Starts tasks until each reader has one.
    void start_tasks(Sequence last) {
        // Results are consumed in order, so one extra reader helps keep all cores busy while we wait for the oldest task.
        while (readers_.size() <= threads_) readers_.emplace_back(folder_);
        while (tasks_.size() < readers_.size() && planned_.sequence < last) {
            const auto chunk = planner_.plan(planned_, last, query_);
            if (!chunk) return;
            auto& reader = readers_[started_++ % readers_.size()];
            // If std::async cannot start a thread, it runs the task later, when we ask for the result.
            tasks_.push_back({planned_, std::async(scan, std::ref(reader), filter_, *chunk, planning_.end())});
            planned_ = chunk->end;
        }
    }

    static MatchList scan(FolderReader& reader, MessageFilter filter, const SearchChunk& chunk, Sequence end) {
        name_this_thread("anel-search");
        MatchList found{chunk.scan_from, end};
        (void)scan_chunk(reader, filter, chunk, found);
        return found;
    }

    std::filesystem::path folder_;
    MessageFilter filter_;
    WordQuery query_ = filter_.query();
    unsigned threads_ = std::clamp(std::thread::hardware_concurrency(), 1U, scan_threads_max);
    FolderReader planning_;  ///< used on the caller's thread
    ChunkPlanner planner_{planning_};
    Cursor planned_;                    ///< where the last task ends
    std::deque<FolderReader> readers_;  ///< assigned to tasks round-robin
    std::size_t started_ = 0;
    std::deque<Task> tasks_;  ///< declared after `readers_`, because destroying a task waits for its thread
};

class FeedSearcher final : public Searcher {
public:
    FeedSearcher(const ChosenSource& chosen, FilterOptions filter, Sequence stop_after)
        : feeds_{*chosen.feeds}, retrying_{*chosen.source}, filter_{std::move(filter)}, stop_after_{stop_after} {}

    [[nodiscard]] bool is_remote() const override { return true; }

    ReadResult<std::optional<MatchList>> search(const Cursor& cursor, Sequence last,
                                                std::chrono::milliseconds wait) override {
        const bool is_new = cursor.sequence >= last;
        const FeedSearch request{cursor, is_new ? stop_after_ : last, filter_, is_new || is_at_end_};
        const auto matches = ANEL_TRY(retrying_.screen(feeds_.search(request, wait), wait));
        if (!matches) return std::nullopt;
        is_at_end_ = matches->end <= cursor.sequence;
        MatchList found{matches->next, matches->end};
        for (const auto& part : matches->parts) found.add(part);
        return found;
    }

private:
    client::FeedSource& feeds_;
    RetryingSource& retrying_;
    FilterOptions filter_;
    Sequence stop_after_;
    bool is_at_end_ = false;  ///< the node had nothing after the cursor, perhaps because its replica is behind
};

}  // namespace

std::unique_ptr<Searcher> make_searcher(const ChosenSource& chosen, const FilterOptions& filter,
                                        std::optional<Sequence> stop_after) {
    if (filter.passes_all()) return nullptr;
    if (chosen.folder) return std::make_unique<FolderSearcher>(*chosen.folder, filter);
    return chosen.feeds != nullptr && check_filter_limits(filter)
               ? std::make_unique<FeedSearcher>(chosen, filter, stop_after.value_or(Sequence{INT64_MAX}))
               : nullptr;
}

}  // namespace anel::command
