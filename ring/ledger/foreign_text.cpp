// Handles text that another program has appended to output.txt.
//
// On a shared folder, the epoch ends, and the next grant treats that text like the remains of a lost round: it saves a
// copy, and starts the new segment behind it (grant.cpp). The blanked range is then fixed in a segment's header, so a
// node that resumes later can only write the same spaces again. Truncating the file could cut off newer rounds.
//
// A replica cannot leave a gap, because the replicated log has fixed the offset of each round. But it has only one
// writer, so it can safely truncate.
#include <utility>

#include "common/files/data_folder/errors.hpp"
#include "ring/ledger/file_ledger.hpp"

namespace anel {

Result<void> FileLedger::check_output_end(const Segment& segment, std::uint64_t end, Round round) {
    const auto size = output_.checked_size(end);
    ANEL_TRY(view().unless_superseded(segment, size.transform([](std::uint64_t) {})));
    if (*size <= end) return {};
    ANEL_TRY(view().unless_superseded(segment, recovery_.check_not_shifted(segment.number(), {round.value - 1})));
    if (is_replica_) return cut_foreign_text({end, *size});
    // A program that keeps appending must not block the round for ever. write_output() saves what it overwrites.
    if (std::exchange(blocked_round_, round) == round) return {};
    return epoch_must_end("another program appended to output.txt");
}

Result<void> FileLedger::cut_foreign_text(const ByteRange& text) {
    ANEL_TRY(recovery_.save(text));
    return output_.cut_off(text.begin);
}

Result<bool> FileLedger::has_foreign_text() {
    const auto found = look_for_foreign_text();
    // The next round meets any other error again.
    return found || found.error().code == ErrorCode::sync_failed ? found : false;
}

Result<bool> FileLedger::look_for_foreign_text() {
    if (newest() == nullptr || newest()->header().output.number != output_.newest().number) return false;
    Segment& segment = *newest();
    // Each round checks the end anyway, and following a busy journal would cost every node time.
    const std::pair state{segment.number(), segment.state()};
    if (std::exchange(last_seen_, state) != state || is_closed(segment)) return false;
    // Text follows its record, so the size must be read first.
    const auto size = ANEL_TRY(output_.checked_size(0));
    const auto slots = ANEL_TRY(segment.count_records());
    const auto end = ANEL_TRY(segment.position_at(slots)).output_end;
    if (size <= end || is_closed(segment)) return false;
    ANEL_TRY(recovery_.check_not_shifted(segment.number(), {segment.base_round().value + slots}));
    if (is_replica_) ANEL_TRY(cut_foreign_text({end, size}));
    return !is_replica_;
}

}  // namespace anel
