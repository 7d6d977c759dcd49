#include "programs/anel/read/context.hpp"

#include "common/base/try.hpp"

namespace anel::command {

ReadResult<void> MatchContext::print_before(const Cursor& match, const Print& print) {
    const Sequence previous{match.sequence.value - 1};
    ANEL_TRY(print_after(previous, print));
    if (previous.value - printed_.sequence.value > before_) printed_ = {match.ledger, {previous.value - before_}};
    printed_.ledger = match.ledger;
    ANEL_TRY(print_up_to(previous, print));
    printed_ = match;
    context_end_ = {match.sequence.value + std::min<std::uint64_t>(after_, INT64_MAX)};
    return {};
}

ReadResult<void> MatchContext::print_after(Sequence last, const Print& print) {
    return print_up_to(std::min(last, context_end_), print);
}

ReadResult<void> MatchContext::print_up_to(Sequence last, const Print& print) {
    constexpr std::size_t batch_bytes = 16 * 1024;
    while (printed_.sequence < last) {
        ANEL_TRY(print({}, {}));
        auto read = source_->read(printed_, batch_bytes, std::chrono::milliseconds{200});
        if (!read && read.error().is_inherited(printed_)) {
            printed_.ledger = {};
            continue;
        }
        // Skip context that retention has deleted. Gaps within the search range are reported by the search itself.
        if (!read && read.error().fault == ReadFault::removed && read.error().resume > printed_.sequence.next()) {
            printed_ = {printed_.ledger, std::min(last, Sequence{read.error().resume.value - 1})};
            continue;
        }
        const auto batch = ANEL_TRY(std::move(read)).value_or(ReadBatch{});
        for (const auto& whole : batch.rounds) {
            const auto round = whole.front(last.value - printed_.sequence.value);
            if (round.count == 0) break;
            ANEL_TRY(print(round, batch.next.ledger));
            printed_ = {batch.next.ledger, round.last(), round.hash};
        }
    }
    return {};
}

}  // namespace anel::command
