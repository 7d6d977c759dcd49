#include "store/erase/selection.hpp"

#include <algorithm>

#include "common/os/clock.hpp"
#include "store/read/erased_list.hpp"
#include "store/search/node_search.hpp"

namespace anel {
namespace {

ReadResult<void> add_matches_to(Selected& selected, const MatchList& found, const Search& period) {
    for (const auto& part : found.parts) {
        if (period.is_early(part.wall_us) || period.is_late(part.wall_us)) continue;
        ANEL_TRY(for_each_message(part, [&](const ParsedMessage& message) {
            (erased_by(message) ? selected.records : selected.messages).add(message.sequence);
        }));
    }
    return {};
}

}  // namespace

ReadResult<Selected> select_to_erase(const std::filesystem::path& folder, const ErasureSelection& selection,
                                     const Progress& progress) {
    constexpr std::size_t step_bytes = 4 << 20;
    FolderSearch search{folder};
    ANEL_TRY(search.prepare(selection.filter));
    auto bounds = ANEL_TRY(search.reader().find(selection.period));
    SequenceSet all;
    all.add({1}, {INT64_MAX});
    const auto wanted = selection.sequences.value_or(all).within(std::max(bounds.first, bounds.oldest), bounds.last);
    MessageFilter filter{selection.filter};
    Selected selected;
    for (const auto& [first, last] : wanted.ranges()) {
        for (Sequence done{first.value - 1}; done < last;) {
            progress("searching", done.value, bounds.last.value);
            const auto found =
                search.search({.sequence = done}, last, filter, {step_bytes, steady_now() + search_step_time});
            if (found) {
                ANEL_TRY(add_matches_to(selected, *found, selection.period));
                done = found->next.sequence;
                continue;
            }
            // Retention may be running.
            const auto& error = found.error();
            const Sequence oldest = ANEL_TRY(search.reader().find({})).oldest;
            const Sequence resume = error.is_accepted_loss ? error.resume : oldest;
            if (resume <= done.next()) return std::unexpected{error};
            done = {resume.value - 1};
        }
    }
    return selected;
}

}  // namespace anel
