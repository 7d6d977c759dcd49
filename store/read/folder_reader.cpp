#include "store/read/folder_reader.hpp"

#include <algorithm>
#include <format>

#include "common/hash/crc32c.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/check_start.hpp"
#include "store/read/repair_hint.hpp"
#include "store/read/round_lookup.hpp"

namespace anel {

ReadResult<void> FolderReader::refresh(Sequence needed) {
    const auto writer = rounds_ ? rounds_->remote_writer() : std::nullopt;
    if (writer) remote_boot_ = writer;
    if (!rounds_ || writer || rounds_->is_stale()) {
        rounds_.reset();
        loaded_.clear();
        latest_.reset();
        auto opened = ANEL_TRY(open_to_read(known_));
        opened.boot = remote_boot_.value_or(opened.boot);
        opened.is_remote = is_remote();
        rounds_.emplace(std::move(opened), read_level_);
        check_records_at_ = {};
    }
    const Round known_durable = known_durable_ != nullptr ? known_durable_->load() : unknown_round;
    auto refreshed = rounds_->refresh(Evidence::counters);
    const bool may_lag = last_round() < known_durable;
    if (refreshed && !remote_boot_ && (end() < needed || (may_lag && env().now() >= check_records_at_))) {
        refreshed = rounds_->refresh(Evidence::records);
        check_records_at_ = env().now() + std::chrono::seconds{1};
    }
    if (!refreshed) {
        rounds_.reset();
        return forward_error(refreshed);
    }
    rounds_->close_files();
    return {};
}

ReadResult<void> FolderReader::refresh_fully() {
    check_records_at_ = {};
    return refresh();
}

Result<Sequence> FolderReader::oldest() const {
    return std::min(ANEL_TRY(rounds_->output().first_kept()).base_sequence, end()).next();
}

ReadResult<Bounds> FolderReader::find(const Search& search) {
    ANEL_TRY(refresh_fully());
    const auto& identity = rounds_->ledger().file.identity();
    const Sequence first_kept = ANEL_TRY(oldest());
    auto found = std::optional{SequenceRange{{1}, end()}};
    if (search.since != 0 || search.until != 0) found = ANEL_TRY(find_by_time(*rounds_, search));
    if (!found) {
        const auto later = ANEL_TRY(find_by_time(*rounds_, {.since = search.since}));
        found = SequenceRange{later ? later->first : end().next(), {}};
    }
    if (search.offset != 0) found->first = std::max(found->first, ANEL_TRY(find_by_offset(search.offset)));
    found->last.value = std::max(found->last.value, found->first.value - 1);
    if (search.offset != 0 && found->first > end()) {
        // An offset past the end comes from another ledger, or from before a restore.
        if (const auto bytes = ANEL_TRY(rounds_->output().size()); search.offset > bytes) {
            return read_failure(ReadFault::malformed, std::format("offset {} is beyond the {} of the output",
                                                                  search.offset, plural(bytes, "byte")));
        }
    }
    const auto count = search.counted ? ANEL_TRY(count_without_reading(search)) : std::nullopt;
    rounds_->close_files();
    return Bounds{.ledger = identity.id,
                  .format = identity.format,
                  .oldest = first_kept,
                  .end = end(),
                  .first = found->first,
                  .last = found->last,
                  .unnumbered_bytes = identity.unnumbered_bytes,
                  .is_replica = ANEL_TRY(is_replica(rounds_->ledger().folders)),
                  .count = count};
}

Result<Sequence> FolderReader::find_by_offset(std::uint64_t offset) {
    const auto ends_after = [&](const IndexEntry& entry) { return entry.output_end() > offset; };
    const Round round = ANEL_TRY(first_round_that(*rounds_, {1}, last_round(), ends_after));
    const Sequence first = ANEL_TRY(sequence_before(*rounds_, round)).next();
    const auto entry = ANEL_TRY(rounds_->first_intact(round, round));
    if (!entry || entry->count == 0 || offset <= entry->output_offset) return first;
    ANEL_TRY(load(*entry, 0));
    if (loaded_.empty()) return first;
    return Sequence{entry->first.value + loaded_.front().messages_before(offset - entry->output_offset)};
}

ReadResult<ReadBatch> FolderReader::read(const Cursor& cursor, std::size_t bytes) {
    // The cursor may come from another reader of this folder, which has refreshed more recently. Only a
    // cursor with a hash proves that its message has been written.
    if (!rounds_ || cursor.sequence > end()) ANEL_TRY(cursor.hash != 0 ? refresh(cursor.sequence) : refresh_fully());
    auto batch = read_after(cursor, bytes);
    if (!batch && batch.error().fault == ReadFault::damaged) {
        // Retry after a refresh. Two races can look like damage. Retention may have deleted the file that we opened as
        // output.txt, along with its index. Or a checkpoint may have written the missing text and deleted the journal
        // record before we could read it.
        ANEL_TRY(refresh());
        batch = read_after(cursor, bytes);
    }
    rounds_->close_files();
    return batch;
}

ReadResult<ReadBatch> FolderReader::read_after(const Cursor& cursor, std::size_t bytes) {
    ReadBatch batch{.rounds = {}, .next = ANEL_TRY(check(cursor)), .end = end()};
    if (bytes == 0 || cursor.sequence >= end()) return batch;
    const Sequence wanted = cursor.sequence.next();
    // The feed delivers a large round in several parts, so avoid rereading it for each part.
    // It is read again after a second, because some of its messages may have been erased.
    if (loaded_.empty() || env().now() >= loaded_until_ || loaded_.back().text.size() < bytes ||
        wanted <= loaded_.back().first || wanted > loaded_.back().last()) {
        const auto entry = ANEL_TRY(round_of(wanted));
        if (entry) ANEL_TRY(load(*entry, bytes));
        if (!entry || loaded_.empty()) return explain(wanted, entry);
        batch.rounds = loaded_;
    } else {
        batch.rounds = {loaded_.back()};
    }
    auto& first = batch.rounds.front();
    first = first.without(wanted.value - first.first.value);
    batch.next = {batch.next.ledger, batch.rounds.back().last(), batch.rounds.back().hash};
    batch.begins_file = file_of(wanted).base_sequence == cursor.sequence;
    return batch;
}

Result<std::optional<IndexEntry>> FolderReader::round_of(Sequence sequence) {
    const auto has_sequence = [&](const std::optional<IndexEntry>& entry) {
        return entry && entry->first <= sequence && sequence <= entry->last();
    };
    if (has_sequence(latest_)) return latest_;
    if (latest_ && latest_->last().next() == sequence) {
        const auto next = ANEL_TRY(rounds_->first_intact(latest_->round.next(), latest_->round.next()));
        if (has_sequence(next)) return next;
    }
    const auto& file = file_of(sequence);
    const Round last = rounds_->last_round_of(file);
    const Round from = std::max(Round{file.base_round}, rounds_->round_before(sequence)).next();
    const auto reaches_sequence = [&](const IndexEntry& entry) { return entry.last() >= sequence; };
    const Round round = ANEL_TRY(first_round_that(*rounds_, from, last, reaches_sequence));
    const auto entry = ANEL_TRY(rounds_->first_intact(round, last));
    return has_sequence(entry) ? entry : std::nullopt;
}

Result<Sequence> FolderReader::end_of_chunk(Sequence first, std::uint64_t bytes) {
    const auto entry = ANEL_TRY(round_of(first));
    if (!entry) return first;
    const auto is_beyond = [&](const IndexEntry& one) { return one.output_offset >= entry->output_offset + bytes; };
    const Round last = rounds_->last_round_of(file_of(first));
    const Round beyond = ANEL_TRY(first_round_that(*rounds_, entry->round.next(), last, is_beyond));
    return std::max(entry->last(), ANEL_TRY(sequence_before(*rounds_, beyond)));
}

Result<std::optional<Round>> FolderReader::first_round_out_of_order() {
    std::optional<IndexEntry> before;
    Round before_clock_jump;  // the round before the latest backward jump in time, or 0
    while (const auto entry = ANEL_TRY(rounds_->first_intact(before ? before->round.next() : Round{1}, last_round()))) {
        if (before && entry->wall_us < before->wall_us) before_clock_jump = before->round;
        const bool hides_clock_jump = before_clock_jump.value != 0 && entry->rising_from <= before_clock_jump;
        if (hides_clock_jump || (before && entry->first <= before->last())) return entry->round;
        before = entry;
    }
    return std::nullopt;
}

Result<void> FolderReader::load(const IndexEntry& first, std::size_t bytes) {
    loaded_.clear();
    loaded_until_ = env().now() + std::chrono::seconds{1};
    entries_.assign(1, first);
    const Round last = rounds_->last_round_of(rounds_->file_of(first.round));
    for (Round round = first.round.next(); round <= last; round = round.next()) {
        if (entries_.back().output_end() - first.output_offset >= bytes) break;
        const auto entry = ANEL_TRY(rounds_->first_intact(round, round));
        // Stop if the next round is not contiguous with this one. The next read will skip any padding, or report an
        // error if messages are missing.
        if (!entry || entry->output_offset != entries_.back().output_end()) break;
        if (entry->first != entries_.back().last().next()) break;
        if (entry->count > 0) entries_.push_back(*entry);
    }
    const std::size_t size = entries_.back().output_end() - first.output_offset;
    if (text_.size() < size) text_.resize(size);
    const auto into = std::as_writable_bytes(std::span{text_}).first(size);
    const auto read = rounds_->output().read(into, first.output_offset);
    // Read errors in rotated files are reported by explain().
    if (!read && !rounds_->output().is_rotated(first.output_offset)) return std::unexpected{read.error()};
    const std::size_t got = read.value_or(0);
    for (const auto& entry : entries_) {
        const std::size_t at = entry.output_offset - first.output_offset;
        const auto text = std::string_view{text_}.substr(at, entry.text_bytes);
        if (at + text.size() > got || crc32c(as_bytes(text)) != entry.text_crc) {
            const auto unwritten =
                ANEL_TRY(rounds_->unwritten_text(entry.round, as_bytes(text.substr(0, std::max(got, at) - at))));
            if (!unwritten) break;
            unwritten->copy(text_.data() + at, text.size());
        }
        loaded_.push_back({entry.round, entry.wall_us, entry.hash, entry.first, entry.count, text});
        latest_ = entry;
    }
    return {};
}

Result<Sequence> FolderReader::next_readable(Sequence after) {
    auto round = ANEL_TRY(
        first_round_that(*rounds_, {1}, last_round(), [&](const IndexEntry& entry) { return entry.first > after; }));
    while (const auto entry = ANEL_TRY(rounds_->first_intact(round, last_round()))) {
        round = entry->round.next();
        if (entry->count == 0) continue;
        ANEL_TRY(load(*entry, 0));
        if (!loaded_.empty()) return entry->first;
        // End the damaged range here if this file cannot be opened. The next read reports that problem separately.
        const auto& file = rounds_->file_of(entry->round);
        if (!rounds_->output().size_of(file).value_or(std::nullopt)) return entry->first;
    }
    return end().next();
}

ReadResult<ReadBatch> FolderReader::explain(Sequence sequence, const std::optional<IndexEntry>& entry) {
    const auto& output = rounds_->output();
    const auto& file = file_of(sequence);
    const auto name = output.name_of(file);
    const auto refuse = [&](ReadFault fault, Sequence resume, const std::string& why) {
        return read_failure(
            fault, std::format("{} cannot be read: {}", sequences_text(sequence, {resume.value - 1}), why), resume);
    };
    if (ANEL_TRY(output.is_removed(file))) {
        const auto* retained = &manifest().after(file.number);
        while (ANEL_TRY(output.is_removed(*retained))) retained = &manifest().after(retained->number);
        const auto others = retained->number > file.number + 1 ? " to " + rotated_name(retained->number - 1) : "";
        const bool has_index = ANEL_TRY(rounds_->ledger().folders.data.has(index_name(file.number)));
        auto gap = refuse(ReadFault::removed, retained->base_sequence.next(),
                          std::format("{}{} {} not there; {}", name, others, others.empty() ? "is" : "are",
                                      has_index ? "restore the missing files to read these messages"
                                                : "messages deleted by retention can be read from a backup"));
        // An adoption keeps a gap between two files open, so that the missing files can still be put back.
        gap.error().is_accepted_loss = retained->base_sequence <= identity().ancestors.front().left &&
                                       ANEL_TRY(output.oldest()).number < file.number;
        return gap;
    }
    if (const auto size = output.size_of(file); !size && file.number < output.newest().number) {
        return refuse(ReadFault::damaged, manifest().after(file.number).base_sequence.next(), size.error().message());
    }
    const Sequence resume = ANEL_TRY(next_readable(sequence));
    if (entry) {
        return refuse(
            ReadFault::damaged, resume,
            std::format("{} was changed or truncated after byte {}{}{}", name, entry->output_offset - file.base,
                        name.ends_with(".zst") ? " of text" : "", repair_hint));
    }
    const auto reaches_sequence = [&](const IndexEntry& one) { return one.last() >= sequence; };
    const Round round = ANEL_TRY(first_round_that(*rounds_, {1}, last_round(), reaches_sequence));
    if (round <= last_round() && !ANEL_TRY(rounds_->first_intact(round, round))) {
        return refuse(
            ReadFault::damaged, resume,
            std::format("{} is damaged or missing; the text is in {}{}", index_name(file.number), name, repair_hint));
    }
    auto accepted =
        refuse(ReadFault::removed, resume,
               std::format("their loss was accepted in a restore or repair; any remaining text is in {}", name));
    accepted.error().is_accepted_loss = true;
    return accepted;
}

}  // namespace anel
