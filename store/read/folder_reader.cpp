#include "store/read/folder_reader.hpp"

#include <algorithm>
#include <format>

#include "common/hash/crc32c.hpp"
#include "common/reading/named_reader.hpp"
#include "common/text/plural.hpp"
#include "store/read/reader_names.hpp"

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
                  .is_replica = rounds_->ledger().folders.is_replicated(),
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

Result<CheckedRounds> FolderReader::rounds_at(std::uint64_t offset, std::size_t bytes) {
    const auto& file = manifest().with_offset(offset);
    const Round last = rounds_->last_round_of(file);
    const auto ends_after = [&](const IndexEntry& entry) { return entry.output_end() > offset; };
    const Round from = (latest_ && latest_->output_end() == offset ? latest_->round : Round{file.base_round}).next();
    auto entry = ANEL_TRY(rounds_->first_intact(from, last));
    if (entry && !ends_after(*entry)) {
        const Round round = ANEL_TRY(first_round_that(*rounds_, from, last, ends_after));
        entry = ANEL_TRY(rounds_->first_intact(round, last));
    }
    if (!entry) return CheckedRounds{};
    if (entry->output_offset > offset) return CheckedRounds{.offset = entry->output_offset};
    ANEL_TRY(load(*entry, bytes));
    if (loaded_.empty()) return CheckedRounds{.offset = entry->output_offset};
    const auto& first = loaded_.front();
    return CheckedRounds{.offset = entry->output_offset,
                         .text = {first.text.begin(), loaded_.back().text.end()},
                         .sequences = {first.first, loaded_.back().last()}};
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
                        name.ends_with(".zst") ? " of text" : "", repair_hint_));
    }
    const auto reaches_sequence = [&](const IndexEntry& one) { return one.last() >= sequence; };
    const Round round = ANEL_TRY(first_round_that(*rounds_, {1}, last_round(), reaches_sequence));
    if (round <= last_round() && !ANEL_TRY(rounds_->first_intact(round, round))) {
        return refuse(
            ReadFault::damaged, resume,
            std::format("{} is damaged or missing; the text is in {}{}", index_name(file.number), name, repair_hint_));
    }
    auto accepted =
        refuse(ReadFault::removed, resume,
               std::format("their loss was accepted in a restore or repair; any remaining text is in {}", name));
    accepted.error().is_accepted_loss = true;
    return accepted;
}

namespace {

// Commits the cursor of a named reader, after checking the caller's permissions and the new position.

std::unexpected<ReadError> refuse_name(const std::string& name, std::string_view why) {
    return read_failure(ReadFault::name_refused, std::format("the reader {} {}", name, why));
}

/// Both hints keep the reader's position. A reader that is merely removed would deliver the whole log again.
std::unexpected<ReadError> refuse_other_key(const ReaderName& reader) {
    if (reader.key.empty()) {
        return refuse_name(
            reader.name,
            std::format("was created without a key, so a key cannot use it: choose another name, or run "
                        "anel reader remove {0} and then start once at sequence {1} (--sequence {1}.. with "
                        "anel read or anel watch)",
                        reader.name, reader.committed_to.next().value));
    }
    return refuse_name(reader.name, std::format("belongs to the key {0}: choose another name, or use a key that may "
                                                "use the client id {0} (anel key new NAME --ids {0})",
                                                reader.key));
}

/// Limits the number of named readers, because each one can keep retention from deleting files. The limit is lower for
/// clients that connect through the feed.
ReadResult<void> check_name_limit(const std::string& name, const std::vector<ReaderName>& all, const NameUser& user) {
    constexpr auto hint = "anel reader list shows them, and anel reader remove deletes one";
    const auto most = user.is_feed_client ? limits::reader_names_feed_max : limits::reader_names_max;
    if (all.size() >= most) {
        return refuse_name(
            name, std::format("cannot be created: the data folder already has {} named readers; {}", all.size(), hint));
    }
    const auto own = static_cast<std::size_t>(std::ranges::count(all, user.key, &ReaderName::key));
    if (user.key.empty() || own < limits::reader_names_of_key_max) return {};
    return refuse_name(
        name, std::format("cannot be created: the key {} already has {} named readers; {}", user.key, own, hint));
}

/// Builds the error for a failed commit. For feed clients, or if the disk is full, the error is reported as temporary.
/// For a local program that lacks write access, the error includes a hint.
std::unexpected<ReadError> cannot_commit(const std::string& name, const Error& error, const NameUser& user) {
    if (error.code == ErrorCode::modified_externally) return read_failure(ReadFault::name_refused, error.message());
    if (user.is_feed_client || error.code == ErrorCode::disk_full)
        return read_failure(ReadFault::unreadable, error.message());
    return refuse_name(name, std::format("cannot commit its cursor in this folder ({}): without write access, read "
                                         "from a feed (ANEL_FEED_PORT)",
                                         error.message()));
}

}  // namespace

bool NameUser::may_use_readers_of(const std::string& creator) const {
    return key.empty() || key == creator || std::ranges::find(ids, creator) != ids.end();
}

ReadResult<CommittedCursor> FolderReader::commit_cursor(const CommitCursor& request, const NameUser& user) {
    const auto& name = request.name;
    if (const auto good = check_reader_name(name); !good)
        return read_failure(ReadFault::malformed, good.error().message());
    ANEL_TRY(refresh());
    auto found = ANEL_TRY(find_reader(rounds_->ledger().folders, name));
    if (found && found->is_hold()) return refuse_name(name, "is the hold of a backup: choose another name");
    if (found && found->committed_to > end())
        ANEL_TRY(refresh(found->committed_to));  // another process may have just advanced the cursor
    // Do not hand out a cursor that is past the end. The reader would silently skip new messages until the ledger
    // reached it.
    if (!request.done && found && found->committed_to > end() && !ANEL_TRY(rounds_->may_be_behind()))
        return std::unexpected{ends_before({.sequence = found->committed_to})};
    if (const auto live = rounds_->ledger().folders.allows(Intent::commit); !live)
        return read_failure(ReadFault::name_refused, live.error().message());
    bool may_make = request.may_make;
    // A zero-byte read validates the cursor.
    if (auto checked = request.done ? read(*request.done, 0) : ReadBatch{}; !checked) {
        if (!checked.error().is_inherited(*request.done)) return forward_error(checked);
        may_make = true;  // the name may be newer than the backup that was restored
    }
    // Cap the cursor at our last message, because the reader may have switched from a replica that is further ahead.
    const Sequence done = std::min(request.done.value_or(Cursor{}).sequence, end());
    // Sync the rounds before storing the cursor, so that a power cut cannot leave it pointing past the end of the
    // ledger. A stored cursor has no hash, so we could not tell if different messages later reused those sequence
    // numbers.
    if (request.done && (!found || done > found->committed_to)) {
        if (const auto synced = rounds_->make_durable_here(done); !synced)
            return cannot_commit(name, synced.error(), user);
    }
    const auto& folders = rounds_->ledger().folders;
    // A name never goes back beyond the oldest remaining file. In a deleted file it could never advance, and would
    // block retention forever.
    const auto retained = [&]() -> Result<Sequence> { return std::max(done, Sequence{ANEL_TRY(oldest()).value - 1}); };
    if (!found && request.done && may_make) {
        const auto all = ANEL_TRY(list_readers(folders));
        ANEL_TRY(check_name_limit(name, all, user));
        const auto made = make_reader(folders, {name, ANEL_TRY(retained()), user.key});
        if (!made) return cannot_commit(name, made.error(), user);
        found = ANEL_TRY(find_reader(folders, name));  // another process may have created it first
    }
    if (found && !user.may_use_readers_of(found->key)) return refuse_other_key(*found);
    // Make the reader's file durable before reading starts, because the process that created it may have died before
    // syncing the folder.
    if (found && (!request.done || may_make)) {
        if (const auto synced = sync_reader_names(folders); !synced) return cannot_commit(name, synced.error(), user);
    }
    auto committed_to = found ? std::optional{found->committed_to} : std::nullopt;
    std::uint64_t generation = found ? found->generation : 0;
    if (request.done && found) {
        // A reader that names no generation takes the name over whenever it moves it.
        const bool moves = done > found->committed_to || (request.rewinds && done < found->committed_to);
        const auto own = request.generation != 0 ? request.generation : generation + (moves ? 1 : 0);
        const auto highest = own > generation ? raise_generation(folders, name, own) : generation;
        if (!highest) return cannot_commit(name, highest.error(), user);
        generation = *highest;
    }
    if (request.done && (request.generation == 0 || generation <= request.generation)) {
        auto moved = found ? raise_reader(folders, name, done) : std::optional<Sequence>{};
        if (request.rewinds && moved && *moved > done) moved = lower_reader(folders, name, ANEL_TRY(retained()));
        if (!moved) return cannot_commit(name, moved.error(), user);
        if (!*moved)
            return refuse_name(name,
                               "was removed, so its cursor is not committed; restart the reader to create it again");
        committed_to = *moved;
    }
    CommittedCursor committed{.cursor = {}, .is_replica = folders.is_replicated(), .generation = generation};
    if (committed_to) committed.cursor = Cursor{identity().id, *committed_to, 0};
    return committed;
}

Result<Sequence> FolderReader::end_of_round(Round round) {
    return round < last_round() ? sequence_before(*rounds_, round.next()) : end();
}

Result<Sequence> sequence_before(DurableRounds& rounds, Round round) {
    const Round before{round.value - 1};
    const auto entry = before.value > 0 ? ANEL_TRY(rounds.first_intact(before, before)) : std::nullopt;
    return entry ? entry->last() : rounds.file_of(round).base_sequence;
}

// Round timestamps normally increase, but can jump backward if a clock was off by minutes (see time_of_round). We
// therefore split the rounds into runs with ascending timestamps, and binary-search each run, newest first. For
// example, rounds 1 to 6 were written at 9:00, 10:00, 23:00, 11:00, 12:00 and 13:00. Round 6 records that its run
// starts at round 4, and round 3 records that its run starts at round 1. A search from 10:00 to 12:00 finds rounds 4
// and 5, and then round 2.
Result<std::optional<SequenceRange>> find_by_time(DurableRounds& rounds, const Search& search) {
    const auto is_not_early = [&](const IndexEntry& entry) { return !search.is_early(entry.wall_us); };
    const auto is_late = [&](const IndexEntry& entry) { return search.is_late(entry.wall_us); };
    std::optional<SequenceRange> found;
    for (Round to = rounds.last_round(); to.value > 0;) {
        const auto top = ANEL_TRY(rounds.first_intact(to, to));
        const Round from = std::clamp(top ? top->rising_from : Round{}, Round{1}, to);
        const Round begin = ANEL_TRY(first_round_that(rounds, from, to, is_not_early));
        const Round end = ANEL_TRY(first_round_that(rounds, from, to, is_late));
        const auto after = ANEL_TRY(rounds.first_intact(end, rounds.last_round()));
        const Sequence first = ANEL_TRY(sequence_before(rounds, begin)).next();
        const Sequence last = after ? Sequence{after->first.value - 1} : rounds.last_sequence();
        if (first <= last) found = SequenceRange{first, found ? found->last : last};
        to = Round{from.value - 1};
    }
    return found;
}

}  // namespace anel
