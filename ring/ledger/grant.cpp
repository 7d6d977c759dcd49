// Seals the newest segment and makes the next one: for a new epoch, or because the segment or output.txt is full.
//
// Before a segment gets its name, the segment before it is durable, and so is its seal. The name also settles how many
// rounds that one has. docs/internals/RECOVERY.md describes a start after a power cut or a lost volume.
//
// For example, the power fails when segment 8 has rounds 51 to 60. output.txt may lack some of them, and it may have
// torn text after them. The next grant seals segment 8, writes the rounds since the last checkpoint again, and makes
// segment 9, whose header says: round 60 ends at byte 7000, and the next text begins at byte 7300, the size of
// output.txt. Bytes 7000 to 7300 become blanks only after segment 9 has its name, because until then another node might
// make a segment 9 with other numbers.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "common/assert.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/os/errors.hpp"
#include "ring/os/fail_points.hpp"

namespace anel {

Result<Grant> FileLedger::grant(Epoch highest_named) {
    ANEL_TRY(sync_->check());
    ANEL_TRY(go_to_newest());
    if (newest() != nullptr && newest()->epoch() > highest_named) {
        return failure(ErrorCode::newer_epoch, fmt::format("the ledger has epoch {}, the highest named was {}",
                                                           newest()->epoch().value, highest_named.value));
    }
    // If somebody removed the newest segment, nothing may follow it.
    if (newest() != nullptr) {
        ANEL_TRY(check_names(*newest(), 0));
        ANEL_TRY(rotate_output(*newest()));
        ANEL_TRY(enter_output(*newest()));
    } else {
        ANEL_TRY(file_.check_name(folders_));
    }
    auto prepared = ANEL_TRY(prepare_segment());
    fail_points::pass("grant.before_seal");
    if (newest() != nullptr) {
        ANEL_TRY(newest()->seal());
    }
    fail_points::pass("grant.sealed");
    const Epoch epoch = highest_named.next();
    auto number = make_next(std::move(prepared), epoch);
    output_.forget_rotated();  // recovery may have opened rotated files of the output to write them again
    if (!number) return forward_error(number);
    return Grant{.epoch = epoch, .segment = *number};
}

Result<SegmentNumber> FileLedger::rotate(SegmentNumber current, Round last, std::optional<WallTime> new_output) {
    ANEL_TRY(sync_->check());
    ANEL_TRY(go_to_newest());
    if (newest() == nullptr || newest()->number() != current || newest()->from_earlier_boot()) {
        return fenced("segment {} is not the newest", current.value);
    }
    ANEL_ASSERT(last >= newest()->base_round());
    ANEL_TRY(enter_output(*newest()));
    auto prepared = ANEL_TRY(prepare_segment());
    if (new_output) {
        ANEL_TRY(fenced_if_slept(*newest(), output_.check_next()));
        prepared.output = ANEL_TRY(with_space_of_spares(files_, folders_, [&] { return output_.prepare_next(); }));
        prepared.output->begun_us = *new_output;
    }
    ANEL_TRY(sync_->wait_durable(current, last).or_else([&](const Error&) { forget(prepared.output); }));
    const auto sealed = newest()->try_seal(last.value - newest()->base_round().value);
    if (!sealed || !*sealed) {
        forget(prepared.output);
        if (!sealed) return tl::unexpected{sealed.error()};
        return fenced("segment {} was sealed, or has more rounds", current.value);
    }
    fail_points::pass("rotate.sealed");
    const Epoch epoch = newest()->epoch();
    auto next = make_next(std::move(prepared), epoch);
    if (!next && next.error().code == ErrorCode::disk_full && !is_copy_) {
        next.error().code = ErrorCode::fenced;  // it is sealed now, and only a grant can continue after that
    }
    return next;
}

Result<FileLedger::PreparedSegment> FileLedger::prepare_segment() {
    auto spare = take_spare(files_, folders_);
    if (!spare) return with_space_of_spares(files_, folders_, [&] { return prepare_new_segment(); });
    return PreparedSegment{.file = std::move(*spare), .output = std::nullopt};
}

Result<FileLedger::PreparedSegment> FileLedger::prepare_new_segment() {
    auto file = ANEL_TRY(NewFile::create(files_, folders_.journal.get(), {.kind = "segment", .what = "a segment"}));
    write_in_place(file.fd());
    Reservation reservation;
    ANEL_TRY(reservation.ensure(files_, file.fd(), 0, Segment::records_begin, "segment.reserve", "a segment"));
    return PreparedSegment{.file = std::move(file), .output = std::nullopt};
}

void FileLedger::forget(const std::optional<OutputFile>& output) {
    if (output) {
        files_.unlink(folders_.data.get(), waiting_name(*output).c_str());  // no other node knows this name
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
    auto slots = last.complete(files_);
    if (!slots && slots.error().code == ErrorCode::sync_failed) sync_->fail(slots.error());
    if (!slots) return forward_error(slots);
    const auto tip = ANEL_TRY(last.position_at(*slots));
    fail_points::pass("grant.durable");
    // A candidate that finds fewer records than the sealed word says lowers it, and counts again. So it either finds
    // those that we have just written again, or we see its lower word here.
    prepared.agreed_slots = last.from_earlier_boot() ? tip.slots : std::min(tip.slots, last.decided());
    ANEL_TRY(recover_agreed_text(last, prepared.agreed_slots, tip.slots));
    header.number = last.number().next().value;
    header.previous_slots = tip.slots;
    header.base_round = tip.round.value;
    header.base_sequence = tip.sequence.value;
    header.base_wall_us = tip.wall_us;
    header.base_hash = tip.hash;
    header.gap_begin = header.base_offset = tip.output_end;
    // After a power cut a file may end with any bytes. Otherwise only those of a lost round are the ring's to remove.
    const bool is_torn = last.from_earlier_boot() || ANEL_TRY(output_.has_torn_round_at(tip.output_end, format()));
    if (is_torn && is_copy_) {
        ANEL_TRY(output_.cut_off(header.base_offset));
    } else if (is_torn) {
        // They become a line of blanks.
        header.base_offset = std::max(header.base_offset, ANEL_TRY(output_.size()));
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
    if (!linked && linked.error().code == ErrorCode::fenced) {
        forget(output);
    }
    return linked;
}

Result<SegmentNumber> FileLedger::link_next(PreparedSegment prepared, SegmentHeader header) {
    const SegmentNumber number{header.number};
    const std::string name = std::to_string(number.value);
    auto* spare = std::get_if<Spare>(&prepared.file);
    const int fd = spare != nullptr ? spare->fd.get() : std::get<NewFile>(prepared.file).fd();
    header.life = spare != nullptr ? env().random() : 0;
    const Bytes pages = Segment::first_pages(header);
    // These are the steps of NewFile::publish(), for a spare as well, and with one more in between.
    ANEL_TRY(write_all(files_, fd, {pages}, 0, "segment.write", "a segment"));
    if (files_.fsync(fd) != 0) return sync_failure("a segment", errno);
    // The node that made the previous segment may have been paused before it synced the folder. A power cut must not
    // lose that name and keep this one.
    ANEL_TRY(fsync_folder(files_, folders_.journal.get(), ".anel/journal"));
    fail_points::pass("grant.before_link");
    if (is_stopping_) return fenced("this node is exiting");  // its segment would only defeat the next candidate
    const auto linked = link_file(files_, fd, folders_.journal.get(), name);
    if (!linked && spare != nullptr) {
        // Somebody has removed the spare meanwhile, and a file that has lost its last name cannot get a new one.
        checkpoints_->close(std::make_shared<Descriptor>(std::move(spare->fd)));
        auto fresh = ANEL_TRY(prepare_new_segment());
        fresh.agreed_slots = prepared.agreed_slots;
        return link_next(std::move(fresh), header);
    }
    if (!linked) return tl::unexpected{linked.error()};
    if (!*linked) return fenced("another node made segment {} first", name);
    fail_points::pass("grant.linked");
    ANEL_TRY(fsync_folder(files_, folders_.journal.get(), ".anel/journal"));
    // If this node was paused for a long time, the number may have been used and trimmed before: then this segment does
    // not count.
    if (ANEL_TRY(view().is_trimmed(number))) {
        files_.unlink(folders_.journal.get(), name.c_str());
        return fenced("the journal up to segment {} was trimmed already", name);
    }
    if (spare != nullptr) remove_spare(files_, folders_, spare->name);
    file_.raise_named_segment(number);
    if (newest() != nullptr) {
        ANEL_TRY(recover_last_text(*newest(), prepared.agreed_slots, header.previous_slots));
        newest()->raise_durable(header.previous_slots);
        file_.wake_readers();
    }
    auto segment = ANEL_TRY(view().open_segment(number, Access::write));
    if (!segment) return fenced("segment {} was trimmed already", name);
    ANEL_TRY(switch_to(std::move(segment), true));
    ANEL_TRY(output_.write_filler(header.gap_begin, header.base_offset));
    if (newer_output_) ANEL_TRY(go_to_newest());
    return number;
}

}  // namespace anel
