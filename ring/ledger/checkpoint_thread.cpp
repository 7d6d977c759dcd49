#include "ring/ledger/checkpoint_thread.hpp"

#include <algorithm>
#include <format>

#include "common/base/thread_name.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/hash/crc32c.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/output/unreadable.hpp"

namespace anel {
namespace {

/// Fails with `cancelled` if the segment's file is newer than `output`. Its text would go to a rotated file then.
Result<void> check_has_file_of(const Segment& segment, const OutputWriter& output) {
    if (segment.header().output.number <= output.newest().number) return {};
    return failure(ErrorCode::cancelled, "the output has been rotated meanwhile");
}

}  // namespace

CheckpointThread::CheckpointThread(const LedgerView& view, SyncThread& sync, OutputWriter output)
    : view_{view}, sync_{sync}, output_{std::move(output)}, thread_{[this] { run(); }} {}

CheckpointThread::~CheckpointThread() {
    {
        const std::scoped_lock guard{mutex_};
        stop_ = true;
    }
    changed_.notify_all();
    thread_.join();
}

void CheckpointThread::take_output(OutputWriter output) {
    const std::scoped_lock guard{mutex_};
    newer_outputs_.push_back(std::move(output));
    changed_.notify_all();
}

void CheckpointThread::begin_catch_up(SegmentNumber newest) {
    const std::scoped_lock guard{mutex_};
    catch_up_in_ = newest;
    changed_.notify_all();
}

Result<void> CheckpointThread::catch_up(SegmentNumber newest) {
    auto mark = ANEL_TRY(view_.newest_mark());
    const Round written = output_.opened_after();
    if (written > (mark ? mark->round : Round{})) {
        // Wait for durability first, so that we never write the text of a round that is later lost.
        auto walk = sync_.wait_durable(newest, written).and_then([&] { return walk_to(written, mark); });
        // It is not an error if the epoch ended, the journal was trimmed or the output was rotated in the meantime. The
        // next checkpoint will rewrite the text instead.
        if (!walk) {
            const auto code = walk.error().code;
            const bool is_outdated =
                code == ErrorCode::epoch_must_end || code == ErrorCode::try_again || code == ErrorCode::cancelled;
            return is_outdated ? Result<void>{} : forward_error(walk);
        }
    }
    output_.opened_before({});
    return {};
}

void CheckpointThread::close_rotated() {
    if (!output_.has_rotated()) return;
    // Ignore read errors here; the next checkpoint will report them.
    if (auto mark = view_.newest_mark(); mark && *mark) {
        output_.forget_below((*mark)->output_end);
    }
    output_.forget_removed();
}

void CheckpointThread::begin(SegmentNumber segment, Snapshot snapshot) {
    const std::scoped_lock guard{mutex_};
    waiting_ = Job{segment, std::move(snapshot)};
    changed_.notify_all();
}

void CheckpointThread::close(std::shared_ptr<void> segment) {
    const std::scoped_lock guard{mutex_};
    unneeded_.push_back(std::move(segment));
    changed_.notify_all();
}

void CheckpointThread::wait_idle() {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return !has_work() && !busy_; });
}

void CheckpointThread::run() {
    name_this_thread("anel-checkpoint");
    std::unique_lock lock{mutex_};
    while (true) {
        const auto is_asked = [this] { return stop_ || has_work(); };
        if (output_.has_rotated()) {
            changed_.wait_for(lock, check_interval, is_asked);
        } else {
            changed_.wait(lock, is_asked);
        }
        if (stop_) return;
        auto job = std::exchange(waiting_, std::nullopt);
        auto unneeded = std::exchange(unneeded_, {});
        auto newer_outputs = std::exchange(newer_outputs_, {});
        const auto catch_up_in = std::exchange(catch_up_in_, std::nullopt);
        busy_ = true;
        lock.unlock();
        unneeded.clear();
        for (auto& newer : newer_outputs) {
            output_.take(std::move(newer));
        }
        auto written = catch_up_in ? catch_up(*catch_up_in) : Result<void>{};
        if (written && job) {
            written = write(*job);
        }
        close_rotated();
        // A full disk only delays trimming the journal. The next checkpoint will retry.
        if (!written && written.error().code == ErrorCode::disk_full) {
            limit_spares(view_.folders, 0);
        } else if (!written) {
            sync_.fail(written.error());
        }
        lock.lock();
        busy_ = false;
        changed_.notify_all();
    }
}

Result<void> CheckpointThread::write(Job& job) {
    const Round round = job.snapshot.round;
    if (const auto durable = sync_.wait_durable(job.segment, round); !durable) {
        return durable.error().code == ErrorCode::epoch_must_end ? Result<void>{} : durable;  // skip this checkpoint
    }
    ANEL_TRY(check_folder());
    while (true) {
        auto previous = ANEL_TRY(view_.newest_mark());
        if (previous && previous->round >= round) return {};
        auto done =
            walk_to(round, previous).and_then([&](const Walk& walk) { return finish(walk, previous, job.snapshot); });
        if (done || done.error().code == ErrorCode::cancelled) return {};  // the next checkpoint makes up for it
        if (done.error().code != ErrorCode::try_again) return done;
        if (ANEL_TRY(view_.newest_mark()) == previous) {
            return ledger_damaged(std::format("part of the journal in {} is missing, after the newest checkpoint",
                                              view_.folders.path.string()),
                                  hints::put_back(view_.folders.path));
        }
    }
}

Result<void> CheckpointThread::finish(const Walk& walk, const std::optional<CheckpointMark>& previous,
                                      Snapshot& snapshot) {
    const Position& at = walk.position;
    // A mismatch means that the disk lost the snapshot's round, and a different round now has its number. Skip the
    // checkpoint; the node will detect the loss shortly.
    if (at.sequence != snapshot.sequence || at.wall_us != snapshot.wall_us) return {};
    ANEL_TRY(store_text(walk, previous));
    ANEL_TRY(check_tail(walk, previous));
    auto tail = ANEL_TRY(output_.tail_hash(at.output_end));
    if (has_loss_before(walk.gaps, at.output_end, OutputReader::tail_bytes)) tail = 0;  // healing must not stop a node
    const CheckpointMark mark{{.round = at.round,
                               .sequence = at.sequence,
                               .wall_us = at.wall_us,
                               .segment = walk.segment->number(),
                               .output_end = at.output_end,
                               .hash = at.hash,
                               .tail_hash = tail,
                               .rising_from = walk.entry.rising_from},
                              walk.gaps};

    output_.evict_old_text(previous ? previous->output_end : 0, at.output_end);
    ANEL_TRY(walk.index.write(view_.folders));
    // The node that created this segment may have been paused before syncing the folder. The checkpoint depends on the
    // segment, and all older segments are about to be deleted, so make its directory entry durable first.
    if (view_.file.named_segment() < mark.segment) {
        ANEL_TRY(view_.folders.journal.sync());
    }
    ANEL_TRY(LastBlock(view_.folders, output_, mark).save());
    ANEL_TRY(write_checkpoint(view_.folders, view_.id(), {.mark = mark, .snapshot = std::move(snapshot)}));

    ANEL_TRY(check_folder());
    ANEL_TRY(trim_below(view_.folders, mark));
    // Another node may have been first to write a checkpoint for this round, and with another end.
    const auto newest = ANEL_TRY(view_.newest_mark());
    // A later checkpoint may not be durable yet, and until it is, ours needs its copy of the last block.
    if (newest && newest->round > mark.round) ANEL_TRY(view_.folders.checkpoint.sync());
    ANEL_TRY(LastBlock(view_.folders, output_, newest).trim_older());
    // Only rotations leave hidden files, and finding them means listing every rotated file. Do it at most once per output file.
    const auto& file = walk.segment->header().output;
    if (file.number != swept_file_ && output_.manifest().is_sweep_due())
        ANEL_TRY(trim_waiting_outputs(view_.folders, file));
    swept_file_ = file.number;
    return {};
}

Result<bool> CheckpointThread::is_stored(const Walk& walk) {
    const ReadAt read = [this](std::span<std::byte> into, std::uint64_t at) {
        return if_unreadable(output_.read_stored(into, at), std::size_t{0});
    };
    ahead_.forget();
    for (const auto& sum : walk.text) {
        if (!ANEL_TRY(output_.is_suspect(sum.bytes.begin))) continue;
        if (ANEL_TRY(crc_of_text(ahead_, read, sum.bytes)) != sum.crc && !ANEL_TRY(output_.is_removed(sum.bytes)))
            return false;
    }
    return true;
}

Result<void> CheckpointThread::store_text(const Walk& walk, const std::optional<CheckpointMark>& previous) {
    const std::uint64_t from = previous ? previous->output_end : 0;
    LastBlock block{view_.folders, output_, previous};
    if (ANEL_TRY(is_stored(walk)) && ANEL_TRY(block.is_stored())) return output_.make_durable(from);
    ANEL_TRY(block.drop_output_cache());
    // Rewrite the text up to the last durable round, because the dropped pages may also have held rounds after this
    // checkpoint.
    const Round durable{walk.segment->base_round().value + walk.segment->durable()};
    ANEL_TRY(walk_to(std::max(walk.position.round, durable), previous));
    const bool is_repaired = ANEL_TRY(is_stored(walk)) && ANEL_TRY(block.is_stored());
    ANEL_TRY(output_.make_durable(from));
    return is_repaired ? Result<void>{} : not_stored(output_name);
}

Result<void> CheckpointThread::check_folder() const {
    auto open = ANEL_TRY(view_.folders.checkpoint.status());
    if (!view_.folders.anel.find_same("checkpoint", open.inode)) {
        return modified_externally(".anel/checkpoint was removed or replaced while the ring was running",
                                   hints::put_back(view_.folders.path));
    }
    return {};
}

Result<void> CheckpointThread::check_tail(const Walk& walk, const std::optional<CheckpointMark>& previous) {
    constexpr std::uint64_t checked_bytes = 2 * 1024 * 1024;
    const auto changed = [this](std::uint64_t bytes, std::uint64_t end) {
        return modified_externally(
            std::format("output.txt was changed while the ring was running, somewhere in the {} bytes before byte {}",
                        bytes, end),
            hints::repair(view_.folders.path));
    };
    ahead_.forget();
    for (const auto& sum : walk.text) {
        const auto [begin, end] = sum.bytes;
        if (output_.is_rotated(begin) || end + checked_bytes <= walk.position.output_end) continue;
        if (ANEL_TRY(crc_of_text(ahead_, output_.text(), sum.bytes)) != sum.crc) return changed(end - begin, end);
    }
    // The new checkpoint stores a hash of the last 64 KiB of output. That range may begin before the previous
    // checkpoint, so verify the previous checkpoint's hash too.
    if (!previous || previous->tail_hash == 0) return {};
    const auto tail = ANEL_TRY(output_.tail_hash(previous->output_end));
    if (tail == 0 || tail == previous->tail_hash) return {};
    return changed(std::min(previous->output_end, OutputReader::tail_bytes), previous->output_end);
}

Result<CheckpointThread::Walk> CheckpointThread::begin_walk(const std::optional<CheckpointMark>& previous) {
    // Do this before the walk rewrites the text after the checkpoint, whose loss tells a failed write from an edit.
    ANEL_TRY(LastBlock(view_.folders, output_, previous).restore_if_lost(view_.file.identity().format));
    Walk walk{.journal = {view_, previous ? previous->segment : SegmentNumber{1}}};
    walk.segment = ANEL_TRY(walk.journal.next());
    const std::uint64_t base = walk.segment->base_round().value;
    walk.position = ANEL_TRY(walk.segment->position_at(previous ? previous->round.value - base : 0));
    if (previous) {
        if (walk.position.hash != previous->hash) {
            return ledger_damaged(std::format("the journal does not match checkpoint {}", previous->round.value),
                                  hints::salvage(view_.folders.path));
        }
        walk.gaps = previous->gaps;
        const auto& manifest = output_.manifest();
        std::erase_if(walk.gaps, [&](const TextSum& gap) {
            return manifest.is_trimmed(manifest.with_offset(gap.bytes.begin).number);
        });
        walk.entry.wall_us = previous->wall_us;
        walk.entry.rising_from = previous->rising_from;
        return walk;
    }
    // Text that predates the ledger has no records, so compute its checksum from the file.
    if (const ByteRange adopted{0, view_.file.identity().adopted_bytes}; adopted.end > 0) {
        ahead_.forget();
        walk.gaps.push_back({adopted, ANEL_TRY(crc_of_text(ahead_, output_.text(), adopted)).value_or(0)});
    }
    ANEL_TRY(take_gap(walk));
    return walk;
}

Result<void> CheckpointThread::take_gap(Walk& walk) {
    const auto& header = walk.segment->header();
    if (header.gap_begin == header.base_offset) return {};
    ANEL_TRY(check_has_file_of(*walk.segment, output_));
    // Rewrite the padding that precedes this segment's text. The segment's creator may not have written it, or a
    // write-back may have failed unnoticed.
    ANEL_TRY(output_.write_filler(header.gap_begin, header.base_offset));
    TextSum sum{{header.gap_begin, header.base_offset}};
    ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset, [&](std::string_view part, std::uint64_t) {
        sum.crc = crc32c(as_bytes(part), sum.crc);
        return Result<void>{};
    }));
    walk.text.push_back(sum);
    walk.gaps.push_back(sum);
    return {};
}

Result<CheckpointThread::Walk> CheckpointThread::walk_to(Round round, const std::optional<CheckpointMark>& previous) {
    auto walk = ANEL_TRY(begin_walk(previous));
    while (true) {
        const auto slots = ANEL_TRY(walk.segment->slots());
        const std::uint64_t last = std::min(slots, round.value - walk.segment->base_round().value);
        for (std::uint64_t slot = walk.position.slots + 1; slot <= last; ++slot) {
            ANEL_TRY(take_slot(walk, slot, round));
        }
        const bool at_end = walk.position.slots == slots;
        const bool at_newest = walk.journal.at_newest();
        if (walk.position.round == round && (at_newest || !at_end)) return walk;
        if (at_newest) return try_again("the journal ends before the round of the checkpoint");
        const std::uint64_t hash = walk.position.hash;
        walk.segment = ANEL_TRY(walk.journal.next());
        auto begin = ANEL_TRY(walk.segment->position_at(0));
        if (begin.hash != hash || begin.round != walk.position.round) {
            return ledger_damaged(std::format(".anel/journal/{} does not match the previous journal segment",
                                              walk.segment->number().value),
                                  hints::salvage(view_.folders.path));
        }
        walk.position = begin;
        ANEL_TRY(take_gap(walk));
    }
}

Result<void> CheckpointThread::take_slot(Walk& walk, std::uint64_t slot, Round last) {
    ANEL_TRY(check_has_file_of(*walk.segment, output_));
    auto after = ANEL_TRY(walk.segment->position_at(slot));
    auto header = ANEL_TRY(walk.segment->header_at(slot));
    auto is_reported = ANEL_TRY(output_.reports_write_errors(after.round, header.output_offset));
    // Always check the last round's text, because the token holder may have been paused before writing it.
    if (!is_reported || after.round == last || ANEL_TRY(output_.is_suspect(header.output_offset))) {
        auto record = ANEL_TRY(walk.segment->read(slot, buffer_));
        ANEL_TRY(is_reported ? output_.write_if_missing(record.text, header.output_offset)
                             : output_.write(record.text, header.output_offset));
    }
    if (header.text_bytes > 0) walk.text.push_back({{header.output_offset, after.output_end}, header.text_crc});
    walk.position = after;
    walk.entry = index_entry(header, walk.entry);
    walk.index.add(walk.segment->header().output, walk.entry);
    return {};
}

}  // namespace anel
