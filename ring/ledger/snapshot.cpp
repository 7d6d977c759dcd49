#include "ring/ledger/snapshot.hpp"

#include <algorithm>

#include "common/base/descriptor.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/retry.hpp"
#include "common/hash/crc32c.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

LedgerSnapshot::LedgerSnapshot(const LedgerView& view, OutputReader& output, std::optional<CheckpointMark> mark)
    : view_{view}, output_{&output}, mark_{mark.value_or(CheckpointMark{})}, has_checkpoint_{mark.has_value()} {
    journal_begin_.round = mark_.round;
    journal_begin_.sequence = mark_.sequence;
    journal_begin_.hash = mark_.hash;
    journal_begin_.output_end = mark ? mark->output_end : view.file.identity().adopted_bytes;
}

Result<LedgerSnapshot> LedgerSnapshot::take(const LedgerView& view, OutputReader& output) {
    raise_descriptor_limit();  // every segment stays open
    return retry_on_race([&] { return try_to_take(view, output); });
}

Result<LedgerSnapshot> LedgerSnapshot::take(OpenedLedger ledger) {
    auto own = std::make_unique<OpenedLedger>(std::move(ledger));
    auto snapshot = ANEL_TRY(take(own->view(), own->output));
    snapshot.own_ = std::move(own);
    return snapshot;
}

Result<LedgerSnapshot> LedgerSnapshot::try_to_take(const LedgerView& view, OutputReader& output) {
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
    LedgerSnapshot snapshot{view, output, untrimmed.mark};
    if (untrimmed.mark) {
        snapshot.checkpoint_ = ANEL_TRY(view.folders.checkpoint.open_file(std::to_string(untrimmed.mark->round.value)));
        if (!snapshot.checkpoint_.valid()) return try_again("the checkpoint was replaced during the read");
    }
    if (untrimmed.newest.value == 0) return snapshot;
    for (JournalWalk walk{view, untrimmed.lowest}; ANEL_TRY(walk.next()) != nullptr;)
        snapshot.segments_.push_back(walk.take());
    const auto& oldest = snapshot.segments_.front()->header();
    snapshot.journal_begin_ = Segment::base_of(oldest);
    snapshot.journal_begin_.output_end = oldest.gap_begin;

    auto& newest = *snapshot.segments_.back();
    if (output.has_newest()) ANEL_TRY(snapshot.hold_newest_file());
    snapshot.newest_slots_ = newest.slots();
    if (output.has_newest() && snapshot.newest_slots_ == 0U) return snapshot;
    // If a rotation has finished in the meantime, the rounds are in a file whose index we do not hold.
    const auto held = output.newest().number;
    ANEL_TRY(output.open_up_to(newest.header().output));
    if (output.newest().number != held) return try_again("the output was rotated during the read");
    return snapshot;
}

/// Opens output.txt and its index. During a rotation, that may still be the file before the newest segment's. After
/// another rotation, retention could have deleted the files before we opened them.
Result<void> LedgerSnapshot::hold_newest_file() {
    const auto& file = segments_.back()->header().output;
    ANEL_TRY(output_->open_up_to(file));
    const OutputFile held = output_->newest();
    newest_index_ = ANEL_TRY(hold_index(folders(), held));
    ANEL_TRY(output_->open_up_to(file));
    if (output_->newest() == held && ANEL_TRY(find_untrimmed_journal(view_)).newest == newest_segment()) return {};
    return try_again("the journal grew a segment during the read");
}

Result<void> LedgerSnapshot::keep_durable_rounds() {
    if (segments_.empty()) return {};
    Segment& newest = *segments_.back();
    const std::uint64_t base = newest.base_round().value;
    const std::uint64_t known = std::max(newest.durable(), std::max(mark_.round.value, base) - base);
    // A replica's rounds are durable in the replicated log.
    const bool is_replicated = folders().is_replicated();
    keep_rounds_up_to({base + ANEL_TRY(is_replicated ? newest.count_kept(known) : newest.count_durable(known))});
    return {};
}

void LedgerSnapshot::keep_rounds_up_to(Round last) {
    if (segments_.empty() || !newest_slots_) return;
    *newest_slots_ = std::min(*newest_slots_, last.value - segments_.back()->base_round().value);
    loading_.reset();
}

Result<std::optional<Checkpoint>> LedgerSnapshot::checkpoint() const {
    if (!has_checkpoint_) return std::nullopt;
    if (auto held = ANEL_TRY(read_checkpoint(checkpoint_, view_.id(), mark_.round))) return held;
    auto other = ANEL_TRY(newest_checkpoint(folders(), view_.id()));
    if (other && other->mark.round > mark_.round) return std::nullopt;
    return other;
}

Result<std::uint64_t> LedgerSnapshot::slots_of(const Segment& segment) const {
    if (const auto slots = segment.final_slots()) return *slots;
    return newest_slots_;
}

Result<Position> LedgerSnapshot::end() const {
    if (segments_.empty()) return journal_begin_;
    return segments_.back()->position_at(ANEL_TRY(newest_slots_));
}

SegmentNumber LedgerSnapshot::newest_segment() const {
    return segments_.empty() ? SegmentNumber{} : segments_.back()->number();
}

bool LedgerSnapshot::is_after_reboot() const { return !segments_.empty() && segments_.back()->from_earlier_boot(); }

Manifest LedgerSnapshot::manifest() const {
    const OutputFile newest = segments_.empty() ? OutputFile{} : segments_.back()->header().output;
    auto files = output_->manifest();
    while (files.back().number > newest.number) files.pop_back();
    if (files.back().number < newest.number) files.push_back(newest);
    return files;
}

IndexEntry LedgerSnapshot::entry_after(IndexEntry before, const RecordHeader& header) const {
    if (header.round == mark_.round.value + 1) {
        before.wall_us = mark_.wall_us;
        before.rising_from = mark_.rising_from;
    } else if (header.round == journal_begin_.round.value + 1) {
        // We do not know whether earlier timestamps are in order. At worst, a search by time takes one extra step.
        before.rising_from = {header.round};
    }
    return index_entry(header, before);
}

Result<void> LedgerSnapshot::walk_journal(const JournalVisitor& visitor, From from) const {
    IndexEntry entry;
    for (const auto& segment : segments_)
        ANEL_TRY(walk_segment(*segment, visitor, from == From::checkpoint ? mark_.round : Round{}, entry));
    return {};
}

Result<void> LedgerSnapshot::walk_segment(Segment& segment, const JournalVisitor& visitor, Round after,
                                          IndexEntry& entry) const {
    const auto& header = segment.header();
    const auto counted = slots_of(segment);
    // A damaged header ends the count, but every durable record must exist.
    const std::uint64_t slots = visitor.damaged ? counted.value_or(segment.durable()) : ANEL_TRY(counted);
    if (visitor.segment) ANEL_TRY(visitor.segment(segment, slots));
    if (visitor.padding) {
        ANEL_TRY(for_each_filler(
            header.gap_begin, header.base_offset,
            [&](std::string_view text, std::uint64_t offset) { return visitor.padding(text, offset, header.output); }));
    }
    if (!visitor.round && !visitor.damaged) return {};
    const std::uint64_t skipped = std::max(after.value, header.base_round) - header.base_round;
    if (skipped >= slots) return {};
    ReadAhead ahead;
    for (auto at = ANEL_TRY(segment.position_at(skipped)); at.slots < slots;) {
        auto record = segment.read_after(at, ahead);
        if (!record && visitor.damaged && record.error().code == ErrorCode::ledger_damaged)
            record = visitor.damaged(segment, at, Error{record.error()});
        if (!record) return forward_error(record);
        at = position_after(record->header, at);
        entry = entry_after(entry, record->header);
        if (visitor.round) ANEL_TRY(visitor.round({*record, entry, header.output, at}));
    }
    return {};
}

Result<void> LedgerSnapshot::load_entries() const {
    if (loading_) return *loading_;
    entries_.clear();
    const auto read_headers = [this](Segment& segment, std::uint64_t slots) -> Result<void> {
        ANEL_TRY(segment.position_at(slots));  // header_at() needs the offsets
        for (std::uint64_t slot = 1; slot <= slots; ++slot) {
            const auto header = ANEL_TRY(segment.header_at(slot));
            entries_.push_back(entry_after(entries_.empty() ? IndexEntry{} : entries_.back(), header));
        }
        return {};
    };
    return *(loading_ = walk_journal({.segment = read_headers}));
}

std::optional<IndexEntry> LedgerSnapshot::journal_entry(Round round) const {
    static_cast<void>(load_entries());  // the rounds before any damage are still good
    const auto found = std::ranges::lower_bound(entries_, round, {}, &IndexEntry::round);
    return found != entries_.end() && found->round == round ? std::optional{*found} : std::nullopt;
}

Result<std::optional<IndexEntry>> LedgerSnapshot::last_entry() const {
    for (auto segment = segments_.rbegin(); segment != segments_.rend(); ++segment) {
        const std::uint64_t slots = ANEL_TRY(slots_of(**segment));
        if (slots == 0) continue;
        ANEL_TRY((*segment)->position_at(slots));
        auto entry = index_entry(ANEL_TRY((*segment)->header_at(slots)), {});
        entry.rising_from = entry.round;
        return entry;
    }
    return std::nullopt;
}

Result<std::optional<IndexEntry>> LedgerSnapshot::first_intact(Round from, Round to) const {
    const auto indexed = ANEL_TRY(index_.first_intact(folders(), output_->manifest(), from, std::min(to, mark_.round)));
    from = std::max(from, mark_.round.next());
    if (indexed || from > to) return indexed;
    ANEL_TRY(load_entries());
    return journal_entry(from);
}

TextEnd LedgerSnapshot::end_of(const OutputFile& file, const TextEnd& limit) const {
    if (output_->end_of(file.number) > limit.offset) return limit;
    const auto end = end_before(output_->manifest().after(file.number));
    return {std::min(end.round, limit.round), end.sequence, end.offset};
}

Result<void> LedgerSnapshot::for_each_part(const OutputFile& file, const TextEnd& until, const IndexVisitor& visitor,
                                           const TextEnd& from) const {
    const bool has_recent = until.round > mark_.round || until.offset > mark_.output_end;
    const auto end = end_of(file, has_recent ? TextEnd{mark_.round, mark_.sequence, mark_.output_end} : until);
    auto index = ANEL_TRY(IndexReader::open(folders(), file));
    const OutputFile rest{.base = from.offset, .base_round = from.round.value, .base_sequence = from.sequence};
    ANEL_TRY(walk_index(index, from.offset > file.base ? rest : file, end, mark_.gaps, visitor));
    if (!has_recent) return {};
    return for_each_recent_part(
        {std::max(file.base, from.offset), std::min(output_->end_of(file.number), until.offset)}, visitor);
}

/// Visits the parts within `text` that follow the checkpoint.
Result<void> LedgerSnapshot::for_each_recent_part(const ByteRange& text, const IndexVisitor& visitor) const {
    const auto visit = [&](const TextPart& part) {
        const auto& [begin, end] = part.bytes;
        return end > mark_.output_end && begin >= text.begin && end <= text.end ? visitor.part(part) : Result<void>{};
    };
    // Adopted text gets its checksum only with the first checkpoint.
    if (!has_checkpoint_)
        ANEL_TRY(visit({.bytes = {0, view_.file.identity().adopted_bytes}, .crc = 0, .is_exempt = true}));
    ANEL_TRY(load_entries());
    auto entry = entries_.begin();
    return walk_journal({.segment = [&](const Segment& segment, std::uint64_t slots) -> Result<void> {
        TextPart padding{{segment.header().gap_begin, segment.header().base_offset}, 0};
        ANEL_TRY(for_each_filler(padding.bytes.begin, padding.bytes.end, [&](std::string_view spaces, std::uint64_t) {
            padding.crc = crc32c(as_bytes(spaces), *padding.crc);
            return Result<void>{};
        }));
        ANEL_TRY(visit(padding));
        for (; slots > 0; --slots, ++entry)
            ANEL_TRY(visit({{entry->output_offset, entry->output_end()}, entry->text_crc, *entry}));
        return {};
    }});
}

void LedgerSnapshot::close_rotated_files() const {
    output_->forget_rotated();
    index_.close();
}

void LedgerSnapshot::close_journal() {
    segments_.clear();
    checkpoint_ = newest_index_ = {};
    loading_.reset();
}

}  // namespace anel
