#include "store/search/node_search.hpp"

#include <algorithm>

#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "common/os/priority.hpp"

namespace anel {
namespace {

/// Whether a search without Unicode tables would miss messages.
bool needs_unicode(const FilterOptions& filter) {
    const auto is_not_ascii = [](const std::string& text) {
        return std::ranges::any_of(text, [](char byte) { return static_cast<unsigned char>(byte) >= 0x80; });
    };
    return (filter.ignores_case && std::ranges::any_of(filter.texts, is_not_ascii)) ||
           (filter.whole_words && filter.unicode_words && !filter.excluded_texts.empty());
}

}  // namespace

ReadResult<void> FolderSearch::prepare(const FilterOptions& filter) {
    ANEL_TRY(reader_.refresh());
    return check_applicable(filter, reader_.identity().format);
}

ReadResult<void> check_applicable(const FilterOptions& filter, OutputFormat format) {
    if (filter.names_clients() && !is_jsonl(format)) {
        return read_failure(ReadFault::malformed,
                            "this output uses the classic format, which does not record client ids; filtering by "
                            "client requires jsonl");
    }
    if (needs_unicode(filter) && !knows_unicode()) {
        return read_failure(
            ReadFault::malformed,
            "this node lacks the locale C.UTF-8, so it cannot match whole words or ignore case outside ASCII");
    }
    return check_recorded(filter.fields(), format);
}

ReadResult<MatchList> FolderSearch::search(const Cursor& cursor, Sequence last, MessageFilter& filter,
                                           const ScanLimits& limits) {
    const auto checked = ANEL_TRY(reader_.read(cursor, 0));
    MatchList found{checked.next, checked.end};
    last = std::min(last, checked.end);
    const auto query = filter.query();
    while (found.next.sequence < last) {
        // If planning fails, read one batch. That either reports the cause or gets us closer to it.
        const auto chunk = planner_.plan(found.next, last, query);
        auto scanned = chunk ? scan_chunk(reader_, filter, *chunk, found, limits)
                             : scan_chunk(reader_, filter, {found.next, {.sequence = last}}, found, {limits.bytes, {}});
        if (!scanned && found.next.sequence == cursor.sequence) return forward_error(scanned);
        if (!scanned || found.bytes() >= limits.bytes || steady_now() >= limits.deadline) break;
    }
    return found;
}

void FolderSearch::close() {
    planner_.close();
    reader_.close();
}

SearchThread::SearchThread(const std::filesystem::path& folder, const std::atomic<Round>& known_durable)
    : folder_{folder, known_durable} {
    worker_.submit(lower_thread_priority);
}

void SearchThread::submit(const std::string& who, Step step) {
    if (log_limit_.may_log(steady_now(), who)) log_info("search by {}", who);
    worker_.submit([this, step = std::move(step)] { step(folder_); });
}

}  // namespace anel
