// Seals the newest segment and creates the next one, either for a new epoch or because the segment or output.txt is
// full.
//
// A new segment is added to the journal with link(), but only after the previous segment has been sealed and synced.
// The new header records the final number of rounds in the previous segment. See docs/internals/recovery.md for startup
// after a power cut or volume failure.
//
// For example, the power fails while segment 8 holds rounds 51 to 60. Some of those rounds may be missing from
// output.txt, and the file may end with partly written text. The next grant seals segment 8, rewrites the rounds since
// the last checkpoint, and creates segment 9. Its header records that round 60 ends at byte 7000, and that new text
// starts at byte 7300, the size of output.txt. Bytes 7000 to 7300 are saved (output/discarded_text.hpp), and then
// overwritten with spaces. The copy must be durable before segment 9 exists, because from then on any node may write the
// spaces. They must not be written earlier, because another node could still create that segment, with other offsets.
#include <algorithm>
#include <cerrno>
#include <format>

#include "common/base/assert.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/fail_points.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/output/removals.hpp"

namespace anel {

Result<Grant> FileLedger::grant(Epoch highest_named) {
    ANEL_TRY(sync_->check());
    ANEL_TRY(go_to_newest());
    if (newest() != nullptr && newest()->epoch() > highest_named) {
        return failure(ErrorCode::newer_epoch,
                       std::format("another node has already started epoch {}, but this node knew only of epoch {}",
                                   newest()->epoch().value, highest_named.value));
    }
    // Do not extend the journal if its newest segment has been deleted.
    if (newest() != nullptr) {
        ANEL_TRY(check_names(*newest(), 0));
        ANEL_TRY(recovery_.recover_previous_file(*newest()));
        ANEL_TRY(enter_output(*newest()));
    } else {
        ANEL_TRY(file_.check_name(folders_));
    }
    ANEL_TRY(begin_removals(folders_, output_));
    auto prepared = ANEL_TRY(prepare_segment());
    fail_points::pass("grant.before_seal");
    if (newest() != nullptr) {
        ANEL_TRY(newest()->seal());
    }
    fail_points::pass("grant.sealed");
    const Epoch epoch = highest_named.next();
    auto number = make_next(std::move(prepared), epoch);
    output_.forget_rotated();  // recovery may have opened rotated files to rewrite them
    if (!number) return forward_error(number);
    return Grant{.epoch = epoch, .segment = *number};
}

Result<SegmentNumber> FileLedger::rotate(SegmentNumber current, Round last, std::optional<WallTime> new_output) {
    ANEL_TRY(sync_->check());
    ANEL_TRY(go_to_newest());
    if (newest() == nullptr || newest()->number() != current || newest()->from_earlier_boot()) {
        return epoch_must_end("segment {} is not the newest", current.value);
    }
    ANEL_ASSERT(last >= newest()->base_round());
    ANEL_TRY(enter_output(*newest()));
    auto prepared = ANEL_TRY(prepare_segment());
    if (new_output) {
        ANEL_TRY(view().unless_superseded(*newest(), output_.check_next()));
        prepared.output = ANEL_TRY(with_space_of_spares(folders_, [&] { return output_.prepare_next(); }));
        prepared.output->begun_us = *new_output;
    }
    ANEL_TRY(sync_->wait_durable(current, last).transform_error([&](Error error) {
        forget(prepared.output);
        return error;
    }));
    const auto sealed = newest()->try_seal(last.value - newest()->base_round().value);
    if (!sealed || !*sealed) {
        forget(prepared.output);
        if (!sealed) return std::unexpected{sealed.error()};
        return epoch_must_end("segment {} was sealed, or has more rounds", current.value);
    }
    fail_points::pass("rotate.sealed");
    const Epoch epoch = newest()->epoch();
    auto next = make_next(std::move(prepared), epoch);
    if (!next && next.error().code == ErrorCode::disk_full && !is_replica_) {
        next.error().code = ErrorCode::epoch_must_end;  // the segment is already sealed, so a new grant is needed
    }
    return next;
}

Result<FileLedger::PreparedSegment> FileLedger::prepare_segment() {
    auto spare = take_spare(folders_);
    if (!spare) return with_space_of_spares(folders_, [&] { return prepare_new_segment(); });
    return PreparedSegment{.file = std::move(*spare), .output = std::nullopt};
}

Result<FileLedger::PreparedSegment> FileLedger::prepare_new_segment() {
    auto file = ANEL_TRY(NewFile::create(folders_.journal, {.kind = "segment"}));
    file.write_in_place();
    Reservation reservation;
    ANEL_TRY(reservation.ensure(file, 0, Segment::records_begin, "segment.reserve"));
    return PreparedSegment{.file = std::move(file), .output = std::nullopt};
}

void FileLedger::forget(const std::optional<OutputFile>& output) {
    if (output) {
        folders_.data.try_remove(waiting_name(*output));  // no other node knows this name
    }
}

Result<SegmentHeader> FileLedger::complete_sealed(PreparedSegment& prepared, Epoch epoch) {
    SegmentHeader header;
    header.ledger = id().value;
    header.epoch = epoch.value;
    header.boot = boot_;
    if (newest() == nullptr) {
        header.number = 1;
        header.gap_begin = file_.identity().adopted_bytes;
        header.base_offset = file_.identity().base_offset;
        return header;
    }
    Segment& last = *newest();
    header.output = last.header().output;
    auto slots = last.complete();
    if (!slots && slots.error().code == ErrorCode::sync_failed) sync_->fail(slots.error());
    if (!slots) return forward_error(slots);
    const auto tip = ANEL_TRY(last.position_at(*slots));
    fail_points::pass("grant.durable");
    // Work out how many records every competing candidate is certain to keep. A candidate that finds fewer records than
    // we did lowers the decided counter and then counts again. Either its second count includes the records that we
    // just rewrote, or we see the lowered counter here.
    prepared.agreed_slots = last.from_earlier_boot() ? tip.slots : std::min(tip.slots, last.decided());
    ANEL_TRY(recovery_.recover_agreed_text(last, prepared.agreed_slots, tip.slots));
    header.number = last.number().next().value;
    header.previous_slots = tip.slots;
    header.base_round = tip.round.value;
    header.base_sequence = tip.sequence.value;
    header.base_wall_us = tip.wall_us;
    header.base_hash = tip.hash;
    header.gap_begin = header.base_offset = tip.output_end;
    // Bytes after the last round are left from a lost round, or come from another program. If they have appeared during
    // a rotation, they stay at the end of the rotated file, where no round will ever need their place.
    const ByteRange torn{tip.output_end, std::max(tip.output_end, ANEL_TRY(output_.size()))};
    if (torn.begin < torn.end && (is_replica_ || !prepared.output)) {
        // If another node has created the next segment since we counted the records, we have read its new text.
        ANEL_TRY(recovery_.save(torn, [&] { return view().check_is_newest(last); }));
        // On a shared folder, the new text starts after the leftover bytes, which link_next() overwrites with spaces.
        if (is_replica_) ANEL_TRY(output_.cut_off(torn.begin));
        else header.base_offset = torn.end;
    }
    if (prepared.output) {
        header.output = *prepared.output;
        header.output.segment = header.number;
        header.output.base = header.gap_begin;
        header.output.base_round = header.base_round;
        header.output.base_sequence = tip.sequence;
    }
    return header;
}

Result<SegmentNumber> FileLedger::make_next(PreparedSegment prepared, Epoch epoch) {
    const auto output = prepared.output;
    auto header = complete_sealed(prepared, epoch);
    auto linked = header ? link_next(std::move(prepared), *header) : forward_error(header);
    if (!linked && linked.error().code == ErrorCode::epoch_must_end) {
        forget(output);
    }
    return linked;
}

Result<SegmentNumber> FileLedger::link_next(PreparedSegment prepared, SegmentHeader header) {
    const SegmentNumber number{header.number};
    const std::string name = std::to_string(number.value);
    auto* spare = std::get_if<Spare>(&prepared.file);
    const File& handle = spare != nullptr ? spare->handle : std::get<NewFile>(prepared.file);
    header.life = spare != nullptr ? env().random() : 0;
    const Bytes pages = Segment::first_pages(header);
    // This mirrors NewFile::publish(), but also handles spares and adds a folder sync before the link.
    ANEL_TRY(handle.write({pages}, 0, "segment.write"));
    ANEL_TRY(handle.sync());
    // The node that created the previous segment may have been paused before syncing the folder. Sync it now, so that a
    // power cut cannot leave the new segment without its predecessor.
    ANEL_TRY(folders_.journal.sync());
    fail_points::pass("grant.before_link");
    // Do not add the segment if this node is exiting, because that would make another node's attempt to start an epoch
    // fail.
    if (is_stopping_) return epoch_must_end("this node is exiting");
    const auto linked = folders_.journal.link(handle, name);
    if (!linked && spare != nullptr) {
        // The spare was deleted in the meantime, and a file with no remaining links cannot be linked again.
        checkpoints_->close(std::make_shared<File>(std::move(spare->handle)));
        auto fresh = ANEL_TRY(prepare_new_segment());
        fresh.agreed_slots = prepared.agreed_slots;
        return link_next(std::move(fresh), header);
    }
    if (!linked) return std::unexpected{linked.error()};
    if (!*linked) return epoch_must_end("another node created segment {} first", name);
    fail_points::pass("grant.linked");
    ANEL_TRY(folders_.journal.sync());
    // If this node was paused for a long time, other nodes may already have created and deleted a segment with this
    // number. In that case the new segment is invalid.
    if (ANEL_TRY(view().is_trimmed(number))) {
        // Recovery needs this segment until the checkpoint that covers it is durable, and its writer may have died.
        ANEL_TRY(folders_.checkpoint.sync());
        folders_.journal.try_remove(name);
        return epoch_must_end("the journal up to segment {} has already been trimmed", name);
    }
    if (spare != nullptr) remove_spare(folders_, spare->name);
    file_.raise_named_segment(number);
    if (newest() != nullptr) {
        ANEL_TRY(recovery_.recover_last_text(*newest(), prepared.agreed_slots, header.previous_slots));
        newest()->raise_durable(header.previous_slots);
        file_.wake_readers();
    }
    auto segment = ANEL_TRY(view().open_segment(number, Access::write));
    if (!segment) return epoch_must_end("segment {} has already been trimmed", name);
    ANEL_TRY(switch_to(std::move(segment), true));
    ANEL_TRY(output_.write_filler(header.gap_begin, header.base_offset));
    if (handover_.is_holding()) ANEL_TRY(go_to_newest());
    return number;
}

}  // namespace anel
