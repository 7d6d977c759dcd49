#include "store/search/chunk_search.hpp"

#include <algorithm>
#include <utility>

#include "common/os/clock.hpp"

namespace anel {
namespace {

constexpr std::size_t scan_bytes = 256 * 1024;
/// Return after skipping this many archives, so that the caller can save its cursor and check for signals.
constexpr int skipped_files_max = 64;

/// Adds the round's matching messages, grouped into consecutive ranges, until `found` has `bytes_max` bytes. Returns
/// the last message that was examined.
Sequence add_matches(MessageFilter& filter, const RoundText& round, MatchList& found, std::size_t bytes_max) {
    auto& prefilter = filter.prefilter();
    const char* candidate = prefilter.next(round.text.data());
    if (candidate >= round.text.data() + round.text.size()) return round.last();
    std::vector<RoundText> parts;
    std::size_t bytes = found.bytes();
    MessageParser parser{round};
    while (bytes < bytes_max) {
        parser.skip_to(candidate);
        const auto* message = parser.next();
        if (message == nullptr) break;
        const char* end = message->text.data() + message->text.size();
        if (std::exchange(candidate, prefilter.next(end)) >= end || !filter.passes(*message)) continue;
        if (parts.empty() || parts.back().last().next() != message->sequence)
            parts.push_back({round.round, round.wall_us, round.hash, message->sequence, 0, message->text});
        auto& part = parts.back();
        ++part.count;
        part.text = {part.text.data(), end};
        bytes += message->text.size();
    }
    found.passed_piece = filter.passed_piece();
    const bool is_full = bytes >= bytes_max;
    if (!is_full && !parser.is_whole()) {
        parts = {round};
        found.has_only_matches = false;
    }
    for (const auto& part : parts) found.add(part);
    return is_full ? found.parts.back().last() : round.last();
}

}  // namespace

void MatchList::add(RoundText part) {
    part.text = texts_.emplace_back(part.text);
    bytes_ += part.text.size();
    parts.push_back(part);
}

ReadResult<SearchChunk> ChunkPlanner::plan(const Cursor& begin, Sequence last, const WordQuery& query) {
    ANEL_TRY(reader_.read(begin, 0));  // checks that the cursor belongs to this history
    SearchChunk chunk{begin, begin};
    const Sequence run_end = skip_blocks(chunk.scan_from, last, query);
    chunk.end = chunk.scan_from;
    if (run_end > chunk.scan_from.sequence) {
        const Sequence full = ANEL_TRY(reader_.end_of_chunk(chunk.scan_from.sequence.next(), search_chunk_bytes));
        const auto entry = ANEL_TRY(reader_.round_of(std::min({run_end, full, last})));
        if (entry) chunk.end = {begin.ledger, std::min(entry->last(), last), entry->hash};
    }
    if (chunk.end == begin) return read_failure(ReadFault::damaged, "the round index is missing an entry");
    ANEL_TRY(reader_.read(chunk.end, 0));  // a zero-byte read makes the reader close its files
    return chunk;
}

Sequence ChunkPlanner::skip_blocks(Cursor& cursor, Sequence last, const WordQuery& query) {
    if (!query.is_selective()) return last;
    for (int files = 0; files < skipped_files_max && cursor.sequence < last; ++files) {
        const auto blocks = blocks_of(reader_.manifest().with_sequence(cursor.sequence.next()), query);
        const auto must_read = [&](const WordBlock& one) { return one.end.sequence > last || one.may_match; };
        const auto next =
            std::ranges::partition_point(blocks, [&](const auto& one) { return one.end.sequence <= cursor.sequence; });
        if (next == blocks.end()) return last;
        const auto first = std::find_if(next, blocks.end(), must_read);
        if (first != next) cursor = std::prev(first)->end;
        if (first == blocks.end()) continue;
        if (!first->may_match) {  // the search ends inside a block that cannot match
            if (const auto entry = reader_.round_of(last).value_or(std::nullopt))
                cursor = {cursor.ledger, last, entry->hash};
            return last;
        }
        const auto limit = first + std::min<std::ptrdiff_t>(blocks.end() - first, search_chunk_bytes / scan_bytes);
        return std::prev(std::find_if_not(first, limit, must_read))->end.sequence;
    }
    return cursor.sequence;
}

std::span<const WordBlock> ChunkPlanner::blocks_of(const OutputFile& file, const WordQuery& query) {
    // Do not keep using the index of a file that has since been deleted or truncated, because that would hide the gap.
    const bool is_rotated = file.number < reader_.manifest().back().number;
    const auto bytes = is_rotated ? reader_.output().size_of(file).value_or(std::nullopt) : std::nullopt;
    if (indexed_.file != file.number || indexed_.bytes != bytes || indexed_.query != query) {
        auto blocks = read_word_index(reader_, file.number, query).value_or(std::vector<WordBlock>{});
        indexed_ = {file.number, bytes, query, std::move(blocks)};
    }
    return indexed_.blocks;
}

ReadResult<void> scan_chunk(FolderReader& reader, MessageFilter& filter, const SearchChunk& chunk, MatchList& found,
                            const ScanLimits& limits) {
    Cursor& cursor = found.next;
    cursor = chunk.scan_from;
    while (cursor.sequence < chunk.end.sequence) {
        const auto batch = ANEL_TRY(reader.read(cursor, scan_bytes));
        if (batch.rounds.empty()) break;
        filter.prefilter().start({batch.rounds.front().text.begin(), batch.rounds.back().text.end()});
        for (const auto& whole : batch.rounds) {
            const auto round = whole.front(chunk.end.sequence.value - cursor.sequence.value);
            const Sequence examined = add_matches(filter, round, found, limits.bytes);
            cursor = {cursor.ledger, examined, round.hash};
            if (examined == chunk.end.sequence || found.bytes() >= limits.bytes) return {};
        }
        if (steady_now() >= limits.deadline) break;
    }
    return {};
}

}  // namespace anel
