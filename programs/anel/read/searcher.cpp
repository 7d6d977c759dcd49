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
        found.passed_piece = matches->passed_piece;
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

namespace {

constexpr std::size_t kept_bytes_max = 32 << 20;

/// Returns the step's matches after `sequence`. If there are none, the batch advances the cursor to the step's end.
ReadBatch batch_after(const MatchList& step, Sequence sequence) {
    const auto first = std::ranges::partition_point(step.parts, [&](auto& part) { return part.last() <= sequence; });
    ReadBatch batch{{first, step.parts.end()}, step.next, std::max(step.end, step.next.sequence)};
    if (batch.rounds.empty()) return batch;
    auto& front = batch.rounds.front();
    if (front.first <= sequence) front = front.without(sequence.next().value - front.first.value);
    batch.next = {step.next.ledger, batch.rounds.back().last(), batch.rounds.back().hash};
    return batch;
}

}  // namespace

ReadResult<std::optional<ReadBatch>> FilteredSource::read(const Cursor& cursor, std::size_t bytes,
                                                          std::chrono::milliseconds wait) {
    is_batch_filtered_ = false;
    if (bytes == 0 || !searcher_) return source_.read(cursor, bytes, wait);
    if (const auto* step = step_after(cursor.sequence)) return take_batch(*step, cursor.sequence);
    drop_steps(cursor.sequence);
    if (cursor.sequence >= last_ && !is_exact()) {
        // The search is complete. Close its files, because `anel watch` keeps running, and the disk space of a deleted
        // file is not freed while the file is open.
        if (pass_ == Pass::final) searcher_.reset();
        return source_.read(cursor, bytes, wait);
    }
    auto found = ANEL_TRY(searcher_->search(cursor, last_, wait));
    if (!found) return std::nullopt;
    if (passed_piece_.value == 0) passed_piece_ = found->passed_piece;
    if (found->next.sequence <= cursor.sequence) {
        if (is_exact()) return ReadBatch{{}, found->next, found->end};
        return source_.read(cursor, bytes, wait);
    }
    kept_bytes_ += found->bytes();
    return take_batch(steps_.emplace(cursor.sequence, std::move(*found)).first->second, cursor.sequence);
}

ReadBatch FilteredSource::take_batch(const MatchList& step, Sequence after) {
    is_batch_filtered_ = step.has_only_matches && !is_exact();
    return batch_after(step, after);
}

const MatchList* FilteredSource::step_after(Sequence sequence) const {
    const auto later = steps_.upper_bound(sequence);
    if (later == steps_.begin() || std::prev(later)->second.next.sequence <= sequence) return nullptr;
    return &std::prev(later)->second;
}

void FilteredSource::drop_steps(Sequence reached) {
    while (!steps_.empty()) {
        const auto& oldest = steps_.begin()->second;
        const bool is_passed = pass_ == Pass::final && oldest.next.sequence <= reached;
        if (!is_passed && kept_bytes_ <= kept_bytes_max) return;
        kept_bytes_ -= oldest.bytes();
        steps_.erase(steps_.begin());
    }
}

}  // namespace anel::command
