#include "programs/anel/read/start.hpp"

#include <deque>

#include "programs/anel/read/stopping.hpp"

namespace anel::command {
namespace {

/// Returns the sequence numbers of the last `count` matches after the tailer's cursor, up to `last`.
ReadResult<std::deque<Sequence>> last_matches(const ReadOptions& options, FilteredSource& source, Tailer& tailer,
                                              Sequence last, std::uint64_t count) {
    std::deque<Sequence> found;
    source.search_up_to(last, tailer.bounds(), FilteredSource::Pass::preview);
    while (!tailer.is_done() && tailer.cursor().sequence < last) {
        if (must_stop()) return stopped();
        auto rounds = tailer.next(read_slice);
        if (!rounds && skip_accepted_loss(options, rounds.error(), tailer)) continue;
        for (const auto& round : ANEL_TRY(rounds)) {
            for (MessageParser parser{round}; const auto* message = parser.next();) {
                if (message->sequence <= last && source.passes(*message)) found.push_back(message->sequence);
                if (found.size() > count) found.pop_front();
            }
        }
    }
    return found;
}

/// Moves the start of the selection so that only the last `count` matches are shown. With a filter, reads increasingly
/// large ranges from the end until it has enough. Returns whether it found that many.
ReadResult<bool> seek_to_last(ReadOptions& options, FilteredSource& source, std::uint64_t count) {
    auto& selection = options.selection;
    const auto& search = selection.search;
    const auto bounds = ANEL_TRY(await_bounds(source, search));
    const Sequence last = std::min(bounds.last, selection.last.value_or(bounds.last));
    // Ignore messages that arrive from now on, so that we do not print more than `count`.
    if (!selection.follow) selection.last = last;
    const auto* named = std::get_if<Sequence>(&selection.start);
    const bool is_removed = search.until != 0 && bounds.last < bounds.oldest;
    const bool has_limit = named != nullptr || search.since != 0 || search.offset != 0 || is_removed;
    const Sequence lowest = has_limit ? std::max(bounds.first, named != nullptr ? *named : Sequence{}) : bounds.oldest;
    const bool all_pass = source.filter().passes_all() && search == Search{};
    // Only the lines as they are in the file show an erased message, and only `jsonl` can have one.
    const bool counts_lines = !is_jsonl(bounds.format) || (options.format == RowFormat::text && !options.is_short &&
                                                           !options.only_counts && !options.counts_values);
    Sequence begin = std::max(lowest, last.next());
    Tailer tailer{source, {.start = begin, .search = search, .last = Sequence{begin.value - 1}}};
    for (std::uint64_t range = count; count > 0 && begin > lowest; range *= 2) {
        range = std::min(range, begin.value - lowest.value);
        const Sequence end{begin.value - 1};
        begin.value -= range;
        if (all_pass && counts_lines) {
            count -= range;
            continue;
        }
        const auto started = await([&](auto wait) { return tailer.start(wait); });
        tailer.skip_to(begin);
        auto matches = started.and_then([&](bool) { return last_matches(options, source, tailer, end, count); });
        if (!matches && all_pass) {  // the read itself reports the error, after the messages before it
            selection.start = begin;
            return range >= count;
        }
        const auto found = ANEL_TRY(std::move(matches));
        count -= found.size();
        if (count == 0) begin = found.front();
    }
    selection.start = begin;
    return count == 0;
}

}  // namespace

ReadResult<bool> choose_start(ReadOptions& options, FilteredSource& source) {
    auto& selection = options.selection;
    if (std::holds_alternative<Cursor>(selection.start)) return false;
    // If the ring had not started yet, all of its messages are new.
    if (std::holds_alternative<Selection::End>(selection.start) && options.source->has_awaited_ledger())
        selection.start = Sequence{1};
    bool is_cut_off = false;
    if (std::holds_alternative<Selection::Oldest>(selection.start) && selection.search.offset == 0) {
        const auto bounds = ANEL_TRY(await_bounds(source, selection.search));
        is_cut_off = bounds.first < bounds.oldest && (bounds.oldest <= bounds.last || selection.search.until == 0);
        if (is_cut_off && selection.search.since != 0) selection.start = bounds.oldest;
    }
    const bool has_all = options.last_messages && ANEL_TRY(seek_to_last(options, source, *options.last_messages));
    return is_cut_off && !has_all;
}

bool skip_accepted_loss(const ReadOptions& options, const ReadError& error, Tailer& tailer) {
    const auto& selection = options.selection;
    const bool must_see_all =
        options.saves_position() || std::holds_alternative<Cursor>(selection.start) || selection.follow;
    if (must_see_all || !error.is_accepted_loss || error.resume <= tailer.cursor().sequence.next()) return false;
    tailer.skip_to(error.resume);
    return true;
}

}  // namespace anel::command
