// What a repair finds: it compares output.txt with the journal byte for byte, and older text with checksums.
#include <fmt/format.h>

#include <algorithm>

#include "ring/inspect/repairer.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/disk/remedies.hpp"
#include "ring/ledger/output/block_sums.hpp"

namespace anel {

/// A segment may name a new file that does not have output.txt's name yet.
Result<void> Repairer::follow_output() {
    const auto kept = ANEL_TRY(find_kept_journal(view_));
    if (kept.newest.value == 0) return {};
    const auto newest = ANEL_TRY(view_.open_segment(kept.newest, Access::read));
    if (!newest) return missing_segment(view_.folders, kept.newest);
    const auto& file = newest->header().output;
    // After a restart of the machine the file before may be torn: the ring writes it again and names the new one.
    const bool torn = newest->from_earlier_boot() && options_.mode != RepairMode::adopt;
    return options_.dry_run || torn ? output_->follow(file) : output_->turn(file);
}

Result<void> Repairer::look_at_files() {
    const auto& identity = view_.file.identity();
    report_.ledger_copied = !same_file(view_.file.present(), identity.file);
    report_.output_missing = !output_;
    if (!output_) return {};
    ANEL_TRY(follow_output());
    report_.output_replaced = !same_file(output_->identity(), output_of(identity, output_->newest()));
    size_ = ANEL_TRY(output_->size());
    kept_from_ = ANEL_TRY(output_->begin());
    return check_no_hole();
}

Result<void> Repairer::check_no_hole() {
    auto series = ANEL_TRY(audit_->check_series());
    return series.missing ? failure(ErrorCode::modified_externally, *series.missing) : Result<void>{};
}

Result<void> Repairer::walk_journal() {
    kept_ = ANEL_TRY(find_kept_journal(view_));
    const auto checkpoint = ANEL_TRY(newest_checkpoint(view_.files, view_.folders, view_.id()));
    end_.segment = kept_.newest;
    end_.at.output_end = view_.file.identity().adopted_bytes;
    report_.journal_from = end_.at.output_end;
    if (checkpoint) {
        sessions_.reset(checkpoint->snapshot);
        sessions_from_ = checkpoint->mark.round;
    }
    ANEL_TRY(walk());
    if (kept_.mark && end_.at.round < kept_.mark->round) {
        return failure(
            ErrorCode::ledger_damaged,
            fmt::format("the journal ends with round {}, and a checkpoint has round {}: the files in {}/.anel "
                        "are of two times: {}",
                        end_.at.round.value, kept_.mark->round.value, view_.folders.path.string(), remedy::good_copy));
    }
    // One round alone may have been edited. If none of several is as it was, nothing is written over what is there.
    if (!recognised_ && unrecognised_rounds_ > 1) {
        return failure(ErrorCode::modified_externally,
                       fmt::format("{}/output.txt has other text where the journal's rounds belong: something was "
                                   "inserted or removed before byte {}, or the file is of another time than .anel: put "
                                   "the right file back, or begin a new ledger (OPERATIONS.md, section 7)",
                                   view_.folders.path.string(), report_.journal_from));
    }
    report_.output_end = end_.at.output_end;
    report_.last_round = end_.at.round;
    report_.last_sequence = end_.at.sequence;
    if (size_ <= report_.output_end) return {};
    report_.after = ByteRange{report_.output_end, size_};
    if (!torn_by_restart_ && !report_.restored()) {
        report_.appended_at = report_.output_end - output_->newest().base;
    }
    return {};
}

Result<void> Repairer::walk() {
    if (kept_.newest.value == 0) return {};
    JournalWalk walk{view_, kept_.lowest};
    while (Segment* segment = ANEL_TRY(walk.next())) {
        if (segment->number() == kept_.lowest) {
            report_.journal_from = overlay_.begin = segment->header().gap_begin;
            if (segment->base_round() > sessions_from_) return checkpoint_is_damaged(view_.folders);
        }
        ANEL_TRY(walk_segment(*segment));
    }
    return {};
}

Result<void> Repairer::walk_segment(Segment& segment) {
    const auto& header = segment.header();
    ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset,
                             [this](std::string_view part, std::uint64_t at) { return put(part, at); }));
    const auto slots = ANEL_TRY(segment.slots());
    ahead_.forget();
    std::uint64_t counted = 0;
    for (; counted < slots; ++counted) {
        const auto record = ANEL_TRY(segment.next(ahead_));
        if (!ANEL_TRY(counts(segment, counted + 1, record))) break;
        if (!writing_ && Round{record.header.round} > sessions_from_) {
            for (const auto& change : record.changes) sessions_.change(change);
            sessions_.forget_ended();
        }
        ANEL_TRY(recognise(record.text, record.header.output_offset));
        ANEL_TRY(put(record.text, record.header.output_offset));
    }
    end_.at = ANEL_TRY(segment.position_at(counted));
    end_.epoch = segment.epoch();
    torn_by_restart_ = segment.from_earlier_boot();
    return {};
}

Result<bool> Repairer::counts(Segment& segment, std::uint64_t slot, const Record& record) {
    if (writing_) return Round{record.header.round} <= report_.last_round;
    const bool certain = !segment.from_earlier_boot() || segment.final_slots() || slot <= segment.decided();
    if (!report_.restored() || certain || size_ <= record.header.output_offset) return true;
    return !ANEL_TRY(audit_->difference(record.text, record.header.output_offset));
}

Result<void> Repairer::recognise(std::string_view text, std::uint64_t offset) {
    if (writing_ || recognised_ || !output_ || text.empty() || offset < kept_from_ || offset + text.size() > size_)
        return {};
    recognised_ = !ANEL_TRY(audit_->contradicts(text, offset));
    unrecognised_rounds_ += recognised_ ? 0 : 1;
    return {};
}

void Repairer::remember(std::string_view text, std::uint64_t offset) {
    const auto bytes = as_bytes(text);
    const std::uint64_t room = block_bytes - overlay_.begin % block_bytes;
    if (overlay_.bytes.size() < room && offset == overlay_.begin + overlay_.bytes.size()) {
        const auto part = bytes.first(std::min<std::size_t>(bytes.size(), room - overlay_.bytes.size()));
        overlay_.bytes.insert(overlay_.bytes.end(), part.begin(), part.end());
    }
}

Result<void> Repairer::put(std::string_view text, std::uint64_t offset) {
    remember(text, offset);
    if (offset < kept_from_) return {};
    // Text that is accepted is written whole: if a write of it failed before, only the kernel's memory may have it.
    if (writing_ && report_.adopted) return output_->write(text, offset);
    const auto found =
        audit_ ? ANEL_TRY(audit_->difference(text, offset)) : std::optional{ByteRange{offset, offset + text.size()}};
    if (!found || found->begin == found->end) return {};
    const ByteRange& range = *found;
    if (!writing_) {
        add_range(report_.rewritten, range);
        return {};
    }
    return output_->write(text.substr(range.begin - offset, range.end - range.begin), range.begin);
}

Result<void> Repairer::look_below() {
    const std::uint64_t end = kept_.mark ? kept_.mark->output_end : 0;
    if (!audit_) {
        auto series = ANEL_TRY(read_series(view_.files, view_.folders.anel.get()));
        if (const auto begin = series.back().base; begin < report_.journal_from) {
            add_range(report_.lost, {begin, report_.journal_from});
        }
        return {};
    }
    auto blocks = ANEL_TRY(
        audit_->check_blocks(view_.files, view_.folders, end, kept_.mark ? kept_.mark->block_crc : 0, overlay_));
    report_.sums_lost_from = blocks.sums_end;
    for (const auto& fault : blocks.faults) {
        if (fault.begin < report_.journal_from) {
            take({fault.begin, std::min(fault.end, report_.journal_from)});
        }
    }
    if (end < report_.journal_from && size_ < report_.journal_from) {
        take({std::max(size_, end), report_.journal_from});
    }
    return {};
}

void Repairer::take(const ByteRange& range) {
    for (const auto& file : output_->series()) {
        const ByteRange part{std::max({range.begin, file.base, kept_from_}),
                             std::min(range.end, output_->end_of(file.number))};
        if (part.begin < part.end) {
            take_of(file, part);
        }
    }
}

void Repairer::take_of(const OutputFile& file, const ByteRange& range) {
    auto size = output_->size_of(file);
    const std::uint64_t there = std::clamp(size && *size ? file.base + **size : range.begin, range.begin, range.end);
    if (there < range.end) {
        add_range(report_.lost, {there, range.end});
    }
    // The checksum of a MiB says nothing if the MiB was cut.
    const std::uint64_t whole = there < range.end ? there / block_bytes * block_bytes : there;
    const std::uint64_t checked =
        std::clamp(std::min(whole, report_.sums_lost_from.value_or(whole)), range.begin, there);
    if (range.begin < checked) {
        add_range(report_.changed, {range.begin, checked});
    }
    if (checked < there) {
        add_range(report_.unchecked, {checked, there});
    }
}

}  // namespace anel
