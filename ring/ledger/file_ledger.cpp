#include "ring/ledger/file_ledger.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <format>
#include <limits>

#include "common/base/assert.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/retry.hpp"
#include "common/files/io/system_calls.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/output/manifest_file.hpp"

namespace anel {
namespace {

/// The main loop may perform syncs up to this size itself. Larger ones always run on the sync thread.
constexpr std::uint64_t small_sync_bytes = 256 * 1024;

OutputFill fill_at(const Segment& segment, const Position& position) {
    const auto& file = segment.header().output;
    return {.bytes = position.output_end - file.base, .begun_us = file.begun_us, .last_us = position.wall_us};
}

}  // namespace

FileLedger::FileLedger(DataFolder folders, LedgerFile file, OutputWriter output, const BootId& boot,
                       const OutputRotation& rotation)
    : folders_{std::move(folders)},
      file_{std::move(file)},
      output_{std::move(output)},
      boot_{boot},
      rotation_{rotation} {}

Result<void> FileLedger::check_names(const Segment& segment, std::uint64_t bytes) const {
    const auto status = segment.status_in(folders_.journal);
    const std::string name = std::format(".anel/journal/{}", segment.number().value);
    if (!status) {
        if (view().is_trimmed(segment.number()).value_or(false)) {
            return epoch_must_end("the segment is sealed and trimmed");  // this node was paused
        }
        if (find_untrimmed_journal(view())) return was_put_back(name);  // the journal was replaced
        return modified_externally(std::format("{} was removed while the ring was running", name),
                                   hints::put_back(folders_.path));
    }
    if (status->bytes < bytes) {
        return modified_externally(
            std::format("{} was shortened to {}, but {} were written", name, plural(status->bytes, "byte"), bytes),
            hints::salvage(folders_.path));
    }
    return file_.check_name(folders_);
}

Result<FileLedger::End> FileLedger::end() {
    ANEL_ASSERT(newest() != nullptr);
    const auto position = ANEL_TRY(newest()->position_at(newest()->decided()));
    return End{position, fill_at(*newest(), position)};
}

Result<bool> FileLedger::ends_with_empty_segment() {
    if (newest() == nullptr || recovery_.may_lack_text() || newest()->state() != 0) return false;
    return ANEL_TRY(newest()->count_records()) == 0 && ANEL_TRY(output_.size()) == newest()->header().base_offset;
}

Result<void> FileLedger::commit(SegmentNumber segment, RoundRecord&& record) {
    const Round round = record.round;
    // write_record() moves from `record` only on success, so retrying is safe.
    ANEL_TRY(with_space_of_spares(folders_, [&] { return write_record(segment, std::move(record)); }));
    ANEL_TRY(decide(segment, round));
    ANEL_TRY(write_output(round));
    if (is_replica_) file_.wake_readers();  // the round is already durable in the replicated log
    return {};
}

Result<void> FileLedger::write_record(SegmentNumber number, RoundRecord&& record) {
    ANEL_TRY(sync_->check());
    auto found = segments_.find(number);
    if (found == segments_.end()) {
        ANEL_TRY(go_to_newest());
        found = segments_.find(number);
    }
    if (found == segments_.end() || found->second.get() != newest()) {
        return epoch_must_end("segment {} is not the newest", number.value);
    }
    Segment& segment = *found->second;
    ANEL_ASSERT(record.round > segment.base_round());
    const std::uint64_t slots = record.round.value - segment.base_round().value - 1;
    if (is_closed(segment) || segment.state() != slots) {
        return epoch_must_end("segment {} was sealed, or its next slot taken", number.value);
    }
    auto before = ANEL_TRY(segment.position_at(slots));
    ANEL_ASSERT(record.first == before.sequence.next());
    ANEL_TRY(check_names(segment, before.file_offset));
    ANEL_TRY(enter_output(segment));
    ANEL_TRY(check_output_end(segment, before.output_end, record.round));
    auto fill = fill_at(segment, before);
    fill.own_us = own_us_;
    if (rotation().begins_file(fill, record)) {
        return failure(ErrorCode::output_full,
                       std::format("output.txt must be rotated before round {}", record.round.value));
    }
    head_.clear();
    written_.header = encode_record(record, before, head_);
    const RecordHeader tagged = toggle_tag(written_.header, segment.header().life);
    std::memcpy(head_.data(), &tagged, sizeof tagged);
    written_.segment = number;
    written_.slots = slots;
    written_.decided = false;
    ANEL_ASSERT(written_.header.length <= record_bytes_max);
    const std::uint64_t end = before.file_offset + written_.header.length;
    ANEL_TRY(reservation_.ensure(segment.handle(), before.file_offset, end, "record.reserve"));
    ANEL_TRY(output_.reserve(before.output_end, before.output_end + record.text.size()));
    // A completely written record is part of the ledger, and can no longer be rejected or replaced. Every step that can
    // run out of space must therefore come before the write.
    ANEL_TRY(segment.touch_counters());
    static constexpr std::array<std::byte, 8> zeros{};
    const BytesView pad{zeros.data(), padding(written_.header)};
    auto done = segment.handle().write({head_, as_bytes(record.text), pad}, before.file_offset, "record.write");
    if (!done && done.error().code == ErrorCode::disk_full && ANEL_TRY(segment.count_records(slots)) > slots) {
        done = {};  // the record is complete anyway, because the remaining bytes already had the right values
    }
    if (done) {
        written_.text = std::move(record.text);
    }
    fail_points::pass("record.written");
    return done;
}

Result<void> FileLedger::decide(SegmentNumber number, Round round) {
    ANEL_ASSERT(written_.segment == number);
    ANEL_ASSERT(written_.header.round == round.value);
    ANEL_ASSERT(!written_.decided);
    const auto found = segments_.find(number);
    fail_points::pass("decide.before");
    if (found == segments_.end()) return epoch_must_end("segment {} is not the newest", number.value);
    Segment& segment = *found->second;
    is_pinned_ = is_replica_ || segment.pin(written_.slots + 1);
    auto decided = segment.try_decide(written_.slots);
    if (!decided && is_replica_) return forward_error(decided);
    if (!decided || !*decided) {
        segment.unpin();
        return epoch_must_end("segment {} was sealed, or its slot taken", number.value);
    }
    segment.append(written_.header);
    written_.decided = true;
    own_us_ = written_.header.wall_us;
    fail_points::pass("decide.after");
    // The output must not receive text for a record that recovery might discard. The pin normally prevents that.
    // Without one, wait until the record is durable.
    return is_pinned_ ? Result<void>{} : sync_->wait_durable(number, round);
}

Result<void> FileLedger::write_output(Round round) {
    ANEL_ASSERT(written_.decided);
    ANEL_ASSERT(written_.header.round == round.value);
    auto done =
        written_.text.empty() ? Result<void>{} : recovery_.write_first(written_.text, written_.header.output_offset);
    if (const auto found = segments_.find(written_.segment); found != segments_.end()) found->second->unpin();
    if (!done && done.error().code == ErrorCode::disk_full && !is_replica_) {
        // The round is decided and cannot be undone. The next grant will write its text.
        done.error().code = ErrorCode::epoch_must_end;
    }
    if (!written_.text.empty()) fail_points::pass("output.written");
    return done;
}

void FileLedger::sync(SegmentNumber number, Round round, bool is_idle) {
    const auto found = segments_.find(number);
    ANEL_ASSERT(newest() != nullptr && number <= newest()->number());
    if (found != segments_.end() && found->second->from_earlier_boot()) {
        return;  // the segment predates a reboot, and the next grant will sync it
    }
    // Block the main loop only for rounds that this node wrote. We sync another node's round when that node is
    // unresponsive, which may mean that the disk is hanging.
    const bool is_own = written_.decided && written_.segment == number && written_.header.round == round.value;
    const bool may_wait = is_idle && is_own && found != segments_.end() &&  // we may have closed the segment
                          found->second->undurable_bytes() <= small_sync_bytes;
    sync_->request(number, round, may_wait);
    fail_points::pass("sync.requested");
}

void FileLedger::checkpoint(Snapshot snapshot) {
    if (snapshot.round.value == 0 || newest() == nullptr || newest()->from_earlier_boot()) return;
    auto known = enter_output(*newest());
    if (known && handover_.is_holding()) {
        known = go_to_newest();
    }
    if (!known) {
        // Skip the checkpoint. The next call that needs the journal will hit the error again, unless a sync failed.
        if (known.error().code == ErrorCode::sync_failed) sync_->fail(known.error());
        return;
    }
    checkpoints_->begin(newest()->number(), std::move(snapshot));
}

bool FileLedger::has_free_space(std::size_t bytes) {
    do {
        if (try_free_space(folders_.journal, bytes)) return true;
    } while (remove_oldest_spare(folders_));
    return false;
}

Result<SegmentState> FileLedger::segment_state(SegmentNumber number) {
    if (!segments_.contains(number)) {
        ANEL_TRY(go_to_newest());
    }
    const auto entry = segments_.find(number);
    if (entry == segments_.end()) {
        if (newest() == nullptr || number > newest()->number()) {
            return modified_externally(
                std::format("{} was rolled back to an earlier state while this node was running, and lacks segment {}",
                            folders_.path.string(), number.value),
                "run anel verify, and restart this node");
        }
        // The segment was trimmed, so it must have been sealed. Report no rounds, because we cannot tell whether it
        // contained all the rounds that this node applied.
        return SegmentState{.sealed = true, .decided = {}, .durable = {}};
    }
    Segment& segment = *entry->second;
    const std::uint64_t base = segment.base_round().value;
    if (const auto slots = segment.final_slots()) {
        return SegmentState{.sealed = true, .decided = {base + *slots}, .durable = {base + *slots}};
    }
    // Count the records, because the decided counter may be too low. The node could otherwise miss a round, and answer
    // a client's `hello` from a stale session table.
    const std::uint64_t slots = ANEL_TRY(segment.count_records(segment.from_earlier_boot() ? 0 : segment.decided()));
    SegmentState state{.sealed = is_closed(segment), .decided = {base + slots}, .durable = {base + segment.durable()}};
    if (state.sealed) return state;
    // A restore may have deleted the segment that we have open, and then nobody would seal it.
    auto named = check_names(segment, 0);
    if (!named && named.error().code != ErrorCode::epoch_must_end) return forward_error(named);
    state.sealed = !named;
    return state;
}

// Finds the newest segment, no matter how long this node was paused or how many segments were trimmed in the meantime.

bool FileLedger::is_closed(const Segment& segment) const {
    // A later segment closes this one, whatever its own counters say.
    return segment.sealed() || segment.from_earlier_boot() || file_.named_segment() > segment.number();
}

Result<void> FileLedger::go_to_newest() {
    ANEL_TRY(open_newest());
    if (newest() != nullptr && handover_.needs_catch_up()) handover_.begin_catch_up(*checkpoints_, newest()->number());
    return {};
}

Result<void> FileLedger::open_newest() {
    ANEL_TRY(walk_segments());
    if (handover_.is_holding() && newest() != nullptr) {
        // We are now at the newest segment, so its last round is the latest one that could have been written before the
        // output file was opened.
        auto slots = ANEL_TRY(newest()->count_records());
        handover_.hand_over(*checkpoints_, {newest()->base_round().value + slots});
    }
    return {};
}

bool FileLedger::may_block() const {
    // Switching to a new output file requires syncs.
    return newest() == nullptr || is_closed(*newest()) || newest()->header().output.number > output_.newest().number ||
           !is_pinned_;
}

Result<void> FileLedger::refresh() {
    if (newest() == nullptr) return {};
    // Do not call go_to_newest(), which may rewrite megabytes of output. If every idle node did that, the holder's
    // syncs would be delayed.
    const auto opened = open_newest();
    // Most errors can be ignored, because the next call that needs the journal will hit them again. There are two
    // exceptions. A failed sync must never be retried, and we cannot continue without an open segment because sync()
    // needs one.
    return !opened && (newest() == nullptr || opened.error().code == ErrorCode::sync_failed) ? opened : Result<void>{};
}

Result<void> FileLedger::walk_segments() {
    while (newest() != nullptr) {
        if (!is_closed(*newest())) return {};
        // Read the latest recorded segment number first, so the search below is guaranteed to find that segment or a
        // later one.
        const SegmentNumber named = file_.named_segment();
        auto next = ANEL_TRY(view().open_segment(newest()->number().next(), Access::write));
        if (next) {
            ANEL_TRY(switch_to(std::move(next), false));
            continue;
        }
        if (newest()->status_in(folders_.journal) && !ANEL_TRY(view().is_trimmed(newest()->number()))) {
            return named > newest()->number() ? missing_segment(folders_, named) : Result<void>{};
        }
        break;  // our segment has been trimmed, or is about to be
    }
    return find_newest();
}

Result<void> FileLedger::find_newest() {
    return retry_on_race([&]() -> Result<void> {
        auto untrimmed = ANEL_TRY(find_untrimmed_journal(view()));
        if (untrimmed.newest.value == 0) {
            return newest() != nullptr ? missing_segment(folders_, newest()->number()) : Result<void>{};
        }
        auto segment = ANEL_TRY(view().open_segment(untrimmed.newest, Access::write));
        if (segment) return switch_to(std::move(segment), false);
        return try_again("the newest segment was trimmed before it could be opened");
    });
}

Result<void> FileLedger::enter_output(const Segment& segment) {
    const auto& file = segment.header().output;
    if (file.number > output_.newest().number) {
        ANEL_TRY(output_.rename_next(file));
        output_.forget_rotated();
    }
    // Open the file as early as possible, because Linux does not report write errors that occurred before the
    // descriptor was opened. If that fails, the next call tries again.
    if (!is_starting() && handover_.newest_file() < output_.newest().number)
        handover_.hold(ANEL_TRY(OutputWriter::reopen(folders_, output_.manifest())));
    return output_.show_move();
}

Result<void> FileLedger::switch_to(std::unique_ptr<Segment> segment, bool made_here) {
    const SegmentNumber number = segment->number();
    if (newest() != nullptr && newest()->number().next() == number) {
        newest()->set_final_slots(segment->header().previous_slots);
    } else {
        keep_segments(0);
    }
    // Open a separate descriptor for the sync thread as early as possible.
    auto own = ANEL_TRY(view().open_segment(number, Access::write));
    if (!own || !segment->status_in(folders_.journal)) {
        keep_segments(0);  // the segment was trimmed after we first opened it
        return find_newest();
    }
    // Do not switch output files at startup or after a reboot, because grant() may have to repair the previous file
    // first. If the switch fails because the disk is full, continue anyway. Reads do not need the new file, and the
    // next write will retry.
    auto entered = is_starting() || segment->from_earlier_boot() ? Result<void>{} : enter_output(*segment);
    if (!entered && entered.error().code != ErrorCode::disk_full) return entered;
    // A sync through `own` may not report errors for records written before it was opened, so the sync thread must
    // rewrite them (see sync_thread.hpp). Include one extra slot, because the next record may be partly written. It may
    // also start in a failed block, which goes unnoticed if the last record has only zeros there.
    std::uint64_t older = std::numeric_limits<std::uint64_t>::max();
    if (made_here) older = 0;
    else if (!is_closed(*segment)) older = ANEL_TRY(segment->count_records()) + 1;
    sync_->watch(std::move(own), older);
    for (auto& forgotten : sync_->forget_before(*segment)) {
        if (!is_starting()) checkpoints_->close(std::move(forgotten));
    }
    reservation_ = Reservation{File::Size::grows};
    segments_.emplace(number, std::move(segment));
    keep_segments(2);
    return {};
}

void FileLedger::keep_segments(std::size_t count) {
    while (segments_.size() > count) {
        auto oldest = segments_.extract(segments_.begin());
        if (!is_starting()) {
            checkpoints_->close(std::move(oldest.mapped()));
        }
    }
}

namespace {

// Checks that the ledger still contains the rounds that a running node has applied. An operator may have restored an
// older version of the folder while the node was paused.
//
// For example, node 1 applies round 70 and is paused. A backup with 50 rounds is copied over the same files, and new
// nodes decide different rounds 51 to 90. If node 1 simply continued from round 71, its sessions and messages would no
// longer match the ledger.

/// Returns true if the index entry for the round matches `known`. Used for rounds that are no longer in the journal.
/// Also returns true if the index has no usable entry, because damage to old files must not stop a node.
Result<bool> index_contains(const LedgerView& view, const Tip& known) {
    const auto manifest = ANEL_TRY(read_manifest(view.folders.anel));
    auto index = ANEL_TRY(IndexReader::open(view.folders, manifest.with_round(known.round)));
    const auto entry = ANEL_TRY(index.first_intact(known.round, known.round));
    return !entry || (entry->last() == known.sequence && entry->wall_us == known.wall_us);
}

}  // namespace

Result<bool> FileLedger::contains(const Tip& known) {
    ANEL_TRY(go_to_newest());
    if (newest() == nullptr) return true;
    // Nodes never delete an unsealed segment. If ours is gone and the folder still has a complete journal, someone must
    // have replaced the journal.
    const bool has_name = newest()->status_in(folders_.journal).has_value();
    if (!has_name && !newest()->sealed() && !newest()->from_earlier_boot() && find_untrimmed_journal(view()))
        return false;
    if (known.round.value == 0) return true;
    std::unique_ptr<Segment> older;
    Segment* segment = nullptr;
    if (const auto number = ANEL_TRY(segment_after(known.round))) {
        const auto cached = segments_.find(*number);
        if (cached == segments_.end()) older = ANEL_TRY(view().open_segment(*number, Access::read));
        segment = cached == segments_.end() ? older.get() : cached->second.get();
    }
    if (segment == nullptr) return index_contains(view(), known).value_or(true);
    const std::uint64_t slot = known.round.value - segment->base_round().value;
    if (slot > ANEL_TRY(segment->slots())) return false;
    const auto there = ANEL_TRY(segment->position_at(slot));
    return there.sequence == known.sequence && there.wall_us == known.wall_us;
}

Result<void> FileLedger::check_contains(const Tip& known) {
    if (ANEL_TRY(contains(known))) return {};
    // Rule out a disk failure first: the round may have been lost before it became durable.
    for (const auto& [number, segment] : segments_) {
        ANEL_TRY(segment->handle().sync_data());
    }
    return was_put_back(std::format("round {}, sequence {}", known.round.value, known.sequence.value));
}

Result<void> FileLedger::check_path() const {
    const auto own = ANEL_TRY(folders_.data.status());
    const auto named = status_at(AT_FDCWD, (folders_.path / ".").c_str());  // append "." to follow a symlink
    if (!named && errno != ENOENT && errno != ENOTDIR) return {};           // other errors are inconclusive
    if (named && named->inode == own.inode && named->device == own.device) return file_.check_name(folders_);
    return modified_externally(
        std::format("{} was moved, removed or replaced while this node was running", folders_.path.string()),
        "keep the old folder, which contains the messages this node acked, and restart this node to continue with the "
        "current folder");
}

std::unexpected<Error> FileLedger::was_put_back(std::string_view known) const {
    return modified_externally(
        std::format("{} was rolled back to an earlier state while this node was running; the node had already seen {}, "
                    "so acked messages may be lost",
                    folders_.path.string(), known),
        std::format("run anel verify {}, and restart this node to continue from the folder's current state",
                    folders_.path.string()));
}

}  // namespace anel
