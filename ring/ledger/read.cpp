// Reads the rounds that a starting or lagging node has missed. If the journal no longer contains those rounds, reading
// starts from a checkpoint.
#include <algorithm>
#include <format>

#include "common/base/assert.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/retry.hpp"
#include "ring/ledger/file_ledger.hpp"

namespace anel {

std::unexpected<Error> FileLedger::lost_after(Round round) const {
    // If a segment is missing, this call fails with a more specific error than the one below.
    ANEL_TRY(find_untrimmed_journal(view()));
    return ledger_damaged(
        std::format("the journal in {} is missing the rounds after {}, which are still needed for recovery",
                    folders_.path.string(), round.value),
        hints::put_back(folders_.path));
}

Result<History> FileLedger::read(Round applied) {
    // It is very unlikely that a new checkpoint interrupts every attempt. Assume instead that the newest checkpoint
    // has a valid header but a corrupt session table.
    const auto give_up = [this](const Error&) { return checkpoint_is_damaged(folders_); };
    return retry_on_race(
        [&]() -> Result<History> {
            History history;
            ANEL_TRY(go_to_newest());
            if (newest() == nullptr) return history;
            Round from = applied;
            // A starting node uses the checkpoint even if the journal is complete, because that is faster.
            auto lowest = applied.value == 0 ? std::nullopt : ANEL_TRY(segment_after(applied));
            if (const auto large =
                    lowest || applied.value == 0 ? std::nullopt : ANEL_TRY(newest_if_large(folders_, id()));
                large && large->mark.round > applied) {
                from = history.snapshot_round = large->mark.round;
                lowest = large->mark.segment;
                history.read_snapshot = large->read;
            }
            if (!lowest) {
                auto checkpoint = ANEL_TRY(newest_checkpoint(folders_, id()));
                if (checkpoint && checkpoint->mark.round > applied) {
                    from = checkpoint->mark.round;
                    lowest = checkpoint->mark.segment;
                    history.snapshot = std::move(checkpoint->snapshot);
                } else if (applied.value == 0) {
                    lowest = SegmentNumber{1};
                } else if (checkpoint && checkpoint->mark.segment > newest()->number()) {
                    return try_again(
                        "the journal changed during the read");  // empty segments were added after we called go_to_newest()
                } else {
                    return lost_after(applied);
                }
            }
            if (*lowest > newest()->number()) {
                return try_again(
                    "the journal changed during the read");  // the ring moved to a newer segment while this node was paused
            }
            const auto oldest = ANEL_TRY(view().newest_mark()).value_or(CheckpointMark{}).segment;
            history.has_many_segments = newest()->number().value >= oldest.value + many_segments;
            if (ANEL_TRY(read_rounds(from, *lowest, history))) return history;
            // A segment has disappeared. That is normal if a newer checkpoint made it obsolete, but otherwise data was
            // lost.
            if (!ANEL_TRY(view().is_trimmed(*lowest))) return lost_after(from);
            return try_again("the journal changed during the read");
        },
        give_up);
}

Result<std::optional<SegmentNumber>> FileLedger::segment_after(Round applied) {
    auto mark = ANEL_TRY(view().newest_mark());
    const SegmentNumber lowest = mark ? mark->segment : SegmentNumber{1};
    for (SegmentNumber number = newest()->number(); number >= lowest; --number.value) {
        const auto known = segments_.find(number);
        if (known != segments_.end()) {
            if (known->second->base_round() <= applied) return std::optional{number};
            continue;
        }
        auto segment = ANEL_TRY(view().open_segment(number, Access::read));
        if (!segment) break;
        if (segment->base_round() <= applied) return std::optional{number};
    }
    return std::optional<SegmentNumber>{};
}

Result<bool> FileLedger::read_rounds(Round applied, SegmentNumber from, History& history) {
    const SegmentNumber last = newest()->number();
    JournalWalk walk{view(), from};
    for (SegmentNumber number = from; number <= last; number = number.next()) {
        // Reuse the open segments, which have already cached their record offsets.
        const auto known = segments_.find(number);
        auto segment = known != segments_.end() ? Result<Segment*>{known->second.get()} : walk.next();
        if (!segment && segment.error().code == ErrorCode::try_again) return false;
        if (!segment) return forward_error(segment);
        if (*segment == nullptr) return false;  // the journal has a gap
        ANEL_TRY(read_segment(**segment, applied, history));
    }
    if (history.tip.round < applied) {
        return modified_externally(std::format("the ledger ends with round {}, but this node has already seen round "
                                               "{}, so the ledger was replaced or restored while the ring was running",
                                               history.tip.round.value, applied.value),
                                   "run anel verify, and restart this node");
    }
    return true;
}

Result<void> FileLedger::read_segment(Segment& segment, Round applied, History& history) {
    auto slots = ANEL_TRY(segment.slots());
    const std::uint64_t base = segment.base_round().value;
    // Apply only rounds that are known to be decided. If the segment has more records than its decided counter shows,
    // the extra rounds are applied when the next epoch starts.
    if (!segment.final_slots() && !segment.from_earlier_boot() && !is_replica_) {
        slots = std::min(slots, std::max(segment.decided(), std::max(applied.value, base) - base));
    }
    if (!history.rounds.empty()) {
        ANEL_ASSERT(history.rounds.back().round == segment.base_round());
    }
    for (std::uint64_t slot = std::max(applied.value, base) - base + 1; slot <= slots; ++slot) {
        auto record = ANEL_TRY(segment.read(slot, buffer_));
        history.rounds.push_back({.segment = segment.number(),
                                  .round = {record.header.round},
                                  .first = {record.header.first},
                                  .count = record.header.count,
                                  .wall_us = record.header.wall_us,
                                  .output_bytes = record.header.text_bytes,
                                  .changes = std::move(record.changes),
                                  .keys = std::move(record.keys)});
    }
    auto end = ANEL_TRY(segment.position_at(slots));
    history.tip = {.segment = segment.number(),
                   .epoch = segment.epoch(),
                   .round = end.round,
                   .sequence = end.sequence,
                   .wall_us = end.wall_us};
    return {};
}

}  // namespace anel
