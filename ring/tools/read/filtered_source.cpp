#include "ring/tools/read/filtered_source.hpp"

#include <algorithm>
#include <thread>

namespace anel::command {
namespace {

/// Smaller chunks waste time, because zstd frames at chunk boundaries are decompressed twice. Larger chunks use more
/// memory.
constexpr std::uint64_t chunk_bytes = 4 << 20;
constexpr std::size_t scan_bytes = 256 * 1024;
constexpr unsigned scan_threads_max = 16;
/// Return after skipping this many archives, so that the caller can save its cursor and check for signals.
constexpr int skipped_files_max = 64;

/// Returns the round's matching messages, grouped into consecutive ranges. An unparsable round is returned whole, so
/// that the caller reports the error.
std::vector<RoundText> matching_parts(MessageFilter& filter, const RoundText& round) {
    std::vector<RoundText> parts;
    MessageParser parser{round};
    while (const auto* message = parser.next()) {
        if (!filter.passes(*message)) continue;
        if (parts.empty() || parts.back().last().next() != message->sequence)
            parts.push_back({round.round, round.wall_us, round.hash, message->sequence, 0, message->text});
        auto& part = parts.back();
        ++part.count;
        part.text = {part.text.data(), message->text.data() + message->text.size()};
    }
    if (!parser.is_whole()) return {round};
    return parts;
}

}  // namespace

void FilteredSource::search_up_to(Sequence last, const std::filesystem::path& folder) {
    last_ = last;
    planner_.emplace(folder);
    const unsigned threads = std::clamp(std::thread::hardware_concurrency(), 1U, scan_threads_max);
    // Results are consumed in order, so one extra reader helps keep all cores busy while we wait for the oldest task.
    while (readers_.size() <= threads) readers_.emplace_back(folder);
}

ReadResult<std::optional<ReadBatch>> FilteredSource::read(const Cursor& cursor, std::size_t bytes,
                                                          std::chrono::milliseconds wait) {
    if (bytes == 0) return source_.read(cursor, bytes, wait);
    if (cursor.sequence >= last_) {
        // The search is complete. Close its files, because `anel watch` keeps running, and the disk space of a deleted
        // file is not freed while the file is open.
        tasks_.clear();
        readers_.clear();
        planner_.reset();
        last_ = {};
        return source_.read(cursor, bytes, wait);
    }
    if (answers_.batches.empty() || answers_.at != cursor) {
        answers_ = {cursor};
        if (!tasks_.empty() && tasks_.front().begin != cursor) tasks_.clear();
        if (tasks_.empty()) planned_ = cursor;
        start_tasks();
        if (!tasks_.empty()) {
            answers_ = tasks_.front().answers.get();
            tasks_.pop_front();
        }
    }
    if (answers_.batches.empty()) return source_.read(cursor, bytes, wait);
    auto batch = std::move(answers_.batches.front());
    answers_.batches.pop_front();
    answers_.at = batch.next;
    batch.end = std::max(planner_end_, batch.next.sequence);
    return batch;
}

void FilteredSource::start_tasks() {
    while (tasks_.size() < readers_.size() && planned_.sequence < last_) {
        const auto chunk = plan_chunk(planned_);
        if (!chunk) return;
        auto& reader = readers_[started_++ % readers_.size()];
        // If std::async cannot start a thread, it runs the task later, when we ask for the result.
        tasks_.push_back({planned_, std::async(scan, std::ref(reader), filter_, *chunk, last_)});
        planned_ = chunk->end;
    }
}

ReadResult<FilteredSource::Chunk> FilteredSource::plan_chunk(const Cursor& begin) {
    planner_end_ = ANEL_TRY(planner_->read(begin, 0)).end;  // checks that the cursor belongs to this history
    Chunk chunk{begin, begin, begin};
    const Sequence last = skip_blocks(chunk.scan_from);
    chunk.end = chunk.scan_from;
    if (last > chunk.scan_from.sequence) {
        const Sequence full = ANEL_TRY(planner_->end_of_chunk(chunk.scan_from.sequence.next(), chunk_bytes));
        const auto entry = ANEL_TRY(planner_->round_of(std::min({last, full, last_})));
        if (entry) chunk.end = {begin.ledger, entry->last(), entry->hash};
    }
    if (chunk.end == begin) return read_failure(ReadFault::damaged, "the round index is missing an entry");
    ANEL_TRY(planner_->read(chunk.end, 0));  // a zero-byte read makes the reader close its files
    return chunk;
}

Sequence FilteredSource::skip_blocks(Cursor& cursor) {
    if (!query_.is_selective()) return last_;
    for (int files = 0; files < skipped_files_max && cursor.sequence < last_; ++files) {
        const auto file = planner_->manifest().with_sequence(cursor.sequence.next()).number;
        if (std::exchange(indexed_file_, file) != file) index_ = WordIndex::load(*planner_, file);
        if (!index_) return last_;
        const auto& blocks = index_->blocks();
        const auto must_read = [&](const WordIndex::Block& one) {
            return one.end.sequence > last_ || one.may_have(query_);
        };
        const auto next =
            std::ranges::partition_point(blocks, [&](const auto& one) { return one.end.sequence <= cursor.sequence; });
        const auto first = std::find_if(next, blocks.end(), must_read);
        if (first != next) cursor = std::prev(first)->end;
        if (first == blocks.end()) continue;
        const auto limit = first + std::min<std::ptrdiff_t>(blocks.end() - first, chunk_bytes / scan_bytes);
        return std::prev(std::find_if_not(first, limit, must_read))->end.sequence;
    }
    return cursor.sequence;
}

FilteredSource::Answers FilteredSource::scan(FolderReader& reader, MessageFilter filter, const Chunk& chunk,
                                             Sequence last) {
    Answers answers{chunk.begin};
    auto& batches = answers.batches;
    const auto add = [&](RoundText part) {
        if (batches.empty() || batches.back().rounds.empty()) batches.emplace_back();
        part.text = answers.texts.emplace_back(part.text);
        batches.back().rounds.push_back(part);
        batches.back().next = {chunk.begin.ledger, part.last(), part.hash};
    };
    const auto pass_to = [&](const Cursor& next) {
        if (next != (batches.empty() ? chunk.begin : batches.back().next)) batches.emplace_back().next = next;
    };
    Cursor cursor = chunk.scan_from;
    while (cursor.sequence < chunk.end.sequence) {
        const auto batch = reader.read(cursor, scan_bytes);
        if (!batch || batch->rounds.empty()) break;
        for (const auto& round : batch->rounds) {
            if (round.first > chunk.end.sequence) break;
            if (round.last() > last) {  // the range ends within this round, so return it unfiltered
                pass_to(cursor);
                add(round);
            } else if (filter.may_pass(round)) {
                std::ranges::for_each(matching_parts(filter, round), add);
            }
            cursor = {cursor.ledger, round.last(), round.hash};
        }
    }
    pass_to(cursor);
    return answers;
}

}  // namespace anel::command
