#include "programs/anel/send/follow/origin.hpp"

#include <algorithm>
#include <bitset>
#include <format>
#include <ranges>

#include "common/text/plural.hpp"
#include "programs/anel/send/follow/log_names.hpp"

namespace anel::command {

Classification classify(const MatchFacts& facts) {
    using enum Verdict;
    if (!facts.has_original) return {new_file, MatchRule::no_original};

    const bool is_longer = facts.length == Length::longer;
    if (is_longer ? facts.original_is_being_sent : facts.original_is_unsent) return {wait, MatchRule::original_first};
    if (is_longer && facts.original_may_have_rest) return {wait, MatchRule::partial_line};
    if (!is_longer && !facts.is_archive && facts.may_be_growing) return {wait, MatchRule::copy_in_progress};

    if (facts.contents_differ) return {new_file, MatchRule::different_contents};
    if (facts.original_is_continued) return {new_file, MatchRule::already_continued};

    // The contents match, but that alone proves nothing, because two runs of a job may print the same output.
    if (facts.has_same_path) {
        if (is_longer && facts.shares_many_lines) return {continuation, MatchRule::longer_replacement};
        if (!is_longer && (facts.has_same_mtime || facts.original_is_large)) return {duplicate, MatchRule::restored};
        return {new_file, MatchRule::rewritten};
    }

    const bool has_plain_original = facts.original_exists && !facts.original_is_archive;
    if (is_longer) {
        if (!facts.shares_many_lines && facts.resembles_another) return {new_file, MatchRule::shared_header};
        if (facts.original_is_finished) return {new_file, MatchRule::next_run};
        if (!has_plain_original) return {continuation, MatchRule::longer_copy};
        return {new_file, MatchRule::longer_than_original};
    }
    // A short `app.log.1` that starts like `app.log` is not necessarily a copy. The application may have just switched
    // to that file and written the same header.
    if (has_plain_original && facts.matches_pattern && !facts.is_archive && !facts.shares_many_lines)
        return {new_file, MatchRule::short_sibling};
    return {duplicate, MatchRule::copy};
}

namespace {

/// If an incomplete archive has not grown for this long, stop waiting for it and move on to newer files.
constexpr std::chrono::seconds partial_archive_timeout{10};
/// Unrelated files may share this many lines, such as a header or the entire output of a short job.
constexpr std::uint64_t header_lines_max = 8;
/// We assume that banners and repeated job output never exceed this size.
constexpr std::uint64_t banner_bytes_max = 64 * 1024;

/// Returns whether rotating or compressing `earlier` could produce `name`.
bool is_named_after(const std::string& name, const std::string& earlier) {
    const auto stem = stem_of(earlier);
    return stem_of(name) == stem || log_name_of(name) == stem || is_rotation_of(name, stem);
}

}  // namespace

Origins::Origins(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context)
    : files_{files}, options_{options}, state_{state}, context_{context} {
    for (const auto& [key, known] : state.files.all()) last_started_ns_ = std::max(last_started_ns_, known.started_ns);
}

Result<Turn> Origins::search(FollowedFile& file, bool is_stopping) {
    auto& search = file.search;
    const auto original = ANEL_TRY(next_original(file));
    // If the original still exists, we read the lines from there, so this copy does not need to delay newer files.
    file.holds_back = !files_.is_present(original);
    if (entry(file.key).is_archive && !search.is_whole) {
        if (const auto turn = ANEL_TRY(check_archive(file, is_stopping)); !search.is_whole) return turn;
        if (std::exchange(search.reader, std::nullopt)->position().bytes == 0) return start_whole(file);
    }
    if (original == 0) return apply_verdict(file, {.has_original = false}, is_stopping);
    if (std::exchange(search.original, original) != original) {
        search.reader = ANEL_TRY(files_.text_of(file));
        search.original_reader.reset();
    }
    return compare(file, is_stopping);
}

// --- finding a candidate by name -----------------------------------------------------------------

/// Returns whether, judging by the names, `file` could have been created from the entry `key`. A file that still exists
/// can have any number of copies. A deleted file can have only one, so if two identical archives of it appear, the
/// second is treated as new and is sent.
bool Origins::may_come_from(const FollowedFile& file, std::uint64_t key) {
    const auto& own = entry(file.key);
    const auto& other = entry(key);
    const bool is_present = files_.is_present(key);
    const bool is_free = other.successor == 0 || other.successor == file.key;
    if (own.successor == key) return true;                      // `key` is this file's archive, which was sent first
    if (own.name == other.name) return is_free && !is_present;  // replaced, for example by rsync
    const auto path = path_of(other);
    const auto name = path_of(own).filename().string();
    const auto earlier = path.filename().string();
    // Do not rely only on the cached `file.series`, which may be wrong if it was computed during a rotation.
    const auto is_in_series = [&] {
        const auto series = series_of(path, options_.follow);
        return series == file.series || series == series_of(path_of(own), options_.follow);
    };
    // We assume that archives may be moved, but are never copied or unpacked. For example, a `job.log` that appears
    // next to `job.log.gz` is treated as the output of a new run of the job.
    if (other.is_archive)
        return is_free && !is_present && (name == earlier || (other.is_skipped && own.is_archive)) && is_in_series();
    if (is_named_after(name, earlier)) return (is_free || is_present) && is_in_series();
    if (!is_free || !own.is_archive) return false;
    if (looks_related(name, earlier) && keeps_numbers_of(name, earlier)) return is_in_series();
    // If they were matched by a pattern, `job.1.log` and `job.2.log.gz` may be separate logs.
    const bool may_shift = file.file.role != Role::matched || rotation_number(name, log_name_of(name));
    if (may_shift && !is_present && is_shifted_from(name, earlier)) return is_in_series();
    // If only one log was given by name, any archive that matches a pattern may belong to it.
    const auto is_another = [&](const std::string& given) { return !is_pattern(given) && given != path.native(); };
    return file.file.role == Role::matched && std::ranges::count(options_.follow, path.native()) > 0 &&
           std::ranges::none_of(options_.follow, is_another);
}

/// Handles a file that was partially copied and then replaced. Returns whether `file` is the replacement for entry
/// `key`, and is long enough to contain the data that the copy lacks. Sending has already resumed in the copy, so it
/// cannot also resume in `file`. However, a match shows that no data was lost.
bool Origins::may_have_rest_of(const FollowedFile& file, std::uint64_t key) {
    const auto& gone = entry(key);
    if (gone.name != entry(file.key).name || gone.finished || gone.is_overwritten || files_.find(key) != nullptr)
        return false;
    if (gone.successor == file.key || !state_.files.all().contains(gone.successor)) return false;
    return entry(gone.successor).seen_bytes < gone.seen_bytes && gone.seen_bytes <= file.text_bytes;
}

/// Returns whether the entry's file has unacknowledged batches or is scheduled to be read.
bool Origins::is_being_sent(std::uint64_t key) {
    const auto* file = files_.find(key);
    return state_.has_batch_of(key) ||
           (file != nullptr && file->due_at != never && !files_.has_error(key) && !entry(key).is_copy);
}

/// Reads the first lines of an unread live file to check whether `file` is a copy of it. If so, the live file is read
/// first instead of last. This may mark `live` as overwritten.
Result<bool> Origins::probe_live_original(FollowedFile& live, const FollowedFile& file) {
    if (live.file.role != Role::live || !live.handle.valid() || live.series != file.series ||
        entry(file.key).is_archive || live.file.created_ns > file.file.created_ns || live.text_bytes < file.text_bytes)
        return false;
    ANEL_TRY(files_.check_first_lines(live));
    return entry(live.key).fingerprint.agrees_with(entry(file.key).fingerprint);
}

/// Returns the key of the entry that is most likely to be the file's original, or 0 if all candidates have been ruled
/// out. Ties go to the entry with the most data sent.
Result<std::uint64_t> Origins::next_original(FollowedFile& file) {
    const auto& own = entry(file.key);
    const auto rank = [&](const FileEntry& other) {
        return std::tuple{stem_of(other.name) == stem_of(own.name) && !other.is_copy,
                          other.fingerprint == own.fingerprint, other.position_bytes()};
    };
    std::uint64_t best = 0;
    for (const auto& [key, other] : state_.files.all()) {
        if (key == file.key || file.search.rejected.contains(key) ||
            !other.fingerprint.agrees_with(entry(file.key).fingerprint))
            continue;
        auto* open = files_.find(key);
        if (!other.has_position()) {
            if (!is_being_sent(key)) continue;
            if (open != nullptr && files_.is_new(*open) && !ANEL_TRY(probe_live_original(*open, file))) continue;
        }
        if ((best == 0 || rank(other) > rank(entry(best))) && (may_come_from(file, key) || may_have_rest_of(file, key)))
            best = key;
    }
    return best;
}

// --- comparing the contents ----------------------------------------------------------------------

/// Verifies that an archive is complete and intact before any of it is sent.
Result<Turn> Origins::check_archive(FollowedFile& file, bool is_stopping) {
    auto& reader = file.search.reader;
    if (!reader) reader = ANEL_TRY(files_.text_of(file));
    if (ANEL_TRY(reader->skip_to(reader->position().bytes + turn_bytes))) return Turn::more;
    file.search.archive_bytes = reader->position().bytes;
    file.search.is_whole = !reader->is_partial_archive();
    if (file.search.is_whole) return Turn::more;
    if (is_stopping && !file.holds_back) return Turn::done;
    if (!files_.is_quiet(file, partial_archive_timeout) && !file.is_removed()) return Turn::wait;
    return failure(ErrorCode::malformed, file.name() + " is an incomplete archive");
}

Result<Turn> Origins::compare(FollowedFile& file, bool is_stopping) {
    const auto key = file.search.original;
    const auto& original = entry(key);
    auto& reader = *file.search.reader;
    reader.limit_to(file.text_bytes);
    const bool has_all =
        ANEL_TRY(reader.pass_bytes(std::min(original.position_bytes(), reader.position().bytes + turn_bytes)));
    if (!reader.fingerprint().agrees_with(original.fingerprint)) return reject(file);
    if (has_all && reader.position().bytes < original.position_bytes()) return Turn::more;
    ANEL_TRY(reader.fill());
    if (reader.changed()) files_.mark_overwritten(file);
    if (auto* open = files_.find(key)) files_.refresh(*open);
    if (files_.needs_scan()) return Turn::more;

    const auto length = !has_all ? Length::shorter : reader.rest().empty() ? Length::equal : Length::longer;
    auto facts = gather_facts(file, length, is_stopping);
    if (length == Length::shorter) {
        const auto is_prefix = ANEL_TRY(is_prefix_of_original(file));
        if (!is_prefix) return Turn::more;
        facts.contents_differ = !*is_prefix;
    } else if (classify(facts).verdict != Verdict::wait) {
        // Compare only when we are ready to decide. pass_counted() cannot be repeated, because it may advance the
        // reader into the middle of a partially stored batch.
        facts.contents_differ = !ANEL_TRY(reader.pass_counted(original));
        facts.shares_many_lines = reader.position().lines > header_lines_max;
    }
    return apply_verdict(file, facts, is_stopping);
}

/// Checks whether a short file is a prefix of its original. Returns nullopt if the comparison is unfinished and the
/// caller must call again.
Result<std::optional<bool>> Origins::is_prefix_of_original(FollowedFile& file) {
    auto& search = file.search;
    const auto& own = search.reader->position();
    // After logrotate's `copytruncate`, the original is empty, and the copy may lack the last lines that we read. Those
    // lines are still in memory, so check whether appending them to the copy yields the original's hash.
    if (const auto tail = files_.tail_of(search.original);
        own.bytes <= tail.end.bytes && tail.end.bytes - own.bytes <= tail.text.size())
        return search.reader->hash_with(std::string_view{tail.text}.substr(
                   tail.text.size() - (tail.end.bytes - own.bytes))) == tail.end.hash;
    if (const auto* original = files_.find(search.original);
        !search.original_reader && original != nullptr && original->handle.valid())
        search.original_reader = ANEL_TRY(files_.text_of(*original));
    if (!search.original_reader) return false;
    auto& other = *search.original_reader;
    if (!ANEL_TRY(other.skip_to(std::min(own.bytes, other.position().bytes + turn_bytes)))) return false;
    if (other.position().bytes < own.bytes) return std::nullopt;
    return other.position().hash == own.hash;
}

/// Collects every fact except `contents_differ`, without reading or changing any file.
MatchFacts Origins::gather_facts(const FollowedFile& file, Length length, bool is_stopping) {
    const auto key = file.search.original;
    const auto& own = entry(file.key);
    const auto& original = entry(key);
    const auto& reader = *file.search.reader;
    const auto* open = files_.find(key);
    const bool is_tailed = open != nullptr && !original.is_archive && !original.is_copy;
    const auto bytes = reader.position().bytes + reader.rest().size();
    const auto mtime = file.file.stamp.written_ns;
    const auto saved_mtime = original.closed.written_ns;
    const auto has_more_in_common = [&](std::uint64_t rejected) {
        if (!state_.files.all().contains(rejected)) return false;
        const auto& other = entry(rejected).fingerprint;
        return other.marks.size() > original.fingerprint.marks.size() && other.agrees_with(own.fingerprint);
    };
    return {
        .length = length,
        .has_same_path = original.name == own.name,
        .has_same_mtime = mtime == saved_mtime || mtime == saved_mtime - saved_mtime % 1'000'000'000,
        .shares_many_lines = reader.position().lines > header_lines_max,
        .resembles_another = std::ranges::any_of(file.search.rejected, has_more_in_common),
        .is_archive = reader.is_archive(),
        .matches_pattern = file.file.role == Role::matched,
        .may_be_growing = !is_stopping && !files_.is_quiet(file, quiet_time),
        .original_exists = files_.is_present(key),
        .original_is_archive = original.is_archive,
        .original_is_unsent = !original.has_position(),
        .original_is_being_sent = is_being_sent(key),
        .original_may_have_rest = is_tailed && reader.at_end() && bytes <= open->text_bytes,
        .original_is_continued = may_have_rest_of(file, key),
        .original_is_finished = original.finished || original.is_copy,
        .original_is_large = original.counted.bytes > banner_bytes_max,
    };
}

// --- applying the verdict ------------------------------------------------------------------------

Result<Turn> Origins::apply_verdict(FollowedFile& file, const MatchFacts& facts, bool is_stopping) {
    const auto [verdict, rule] = classify(facts);
    switch (verdict) {
        case Verdict::wait:
            if (rule != MatchRule::partial_line) return Turn::wait;
            // We are waiting for the original's last line to be completed. That may never happen, so do not block newer
            // files or a shutdown.
            file.holds_back = false;
            return is_stopping ? Turn::done : Turn::wait;
        case Verdict::continuation:
            ANEL_TRY(inherit_from_original(file, facts));
            files_.start_reading(file, std::move(*file.search.reader));
            return Turn::more;
        case Verdict::duplicate:
            ANEL_TRY(inherit_from_original(file, facts));
            mark_duplicate(file);
            return Turn::done;
        case Verdict::new_file: break;
    }
    if (rule == MatchRule::no_original) return start_whole(file);
    const auto key = file.search.original;
    const auto turn = reject(file);
    // If this file replaced the original and contains its data, nothing was lost, even though we resend the file from
    // the start. If the original disappeared while the sender was stopped, require more than a matching header before
    // drawing that conclusion.
    if (facts.has_same_path && !facts.contents_differ && (files_.was_found(key) || facts.shares_many_lines))
        record_successor(file, key, facts);
    return turn;
}

/// Rules out the current candidate. The next call to search() tries another candidate.
Turn Origins::reject(FollowedFile& file) {
    const auto original = std::exchange(file.search.original, 0);
    file.search.rejected.insert(original);
    if (entry(original).successor == file.key) state_.files.change(original).successor = 0;
    file.holds_back = true;
    return Turn::more;
}

/// If `file` contains all the data of entry `key`, records it as that entry's successor. The entry's own file can then
/// be deleted without triggering a loss warning.
void Origins::record_successor(const FollowedFile& file, std::uint64_t key, const MatchFacts& facts) {
    if (facts.length == Length::shorter) return;
    if (facts.length == Length::equal && file.search.reader->position().bytes < entry(key).seen_bytes) return;
    if (entry(key).successor == 0) state_.files.change(key).successor = file.key;
    if (facts.original_is_continued) state_.files.change(key).finished = true;
}

/// Called when `file` continues or duplicates its original. Gives it the same rank as the original in the order of the
/// log's files, and tells the user how many lines are being skipped.
Result<void> Origins::inherit_from_original(FollowedFile& file, const MatchFacts& facts) {
    const auto key = file.search.original;
    record_successor(file, key, facts);
    ANEL_TRY(succeed_unread_original(file));
    auto& own = state_.files.change(file.key);
    own.started_ns = entry(key).started_ns;
    // Compressing a rotated file is normal, so warn about an archive only if its original was already finished and
    // deleted before this run.
    if (own.is_archive == entry(key).is_archive || (entry(key).finished && !files_.was_found(key))) {
        context_.warn(std::format("{} looks like a copy of {}; skipping {} already sent", file.name(), entry(key).name,
                                  plural(file.search.reader->position().lines, "line")));
    }
    file.holds_back = true;
    return {};
}

void Origins::mark_duplicate(FollowedFile& file) {
    const auto key = file.search.original;
    auto& own = state_.files.change(file.key);
    count_up_to(file.search.reader->position(), own);
    own.first_batch = {};
    own.finished = own.started_ns == 0;  // the data predates the first run
    // If the original is gone and this file is its successor, treat this file as the original from now on.
    own.is_copy = files_.find(key) != nullptr || entry(key).successor != file.key;
    if (file.text_bytes == file.file.stamp.bytes) own.closed = file.file.stamp;
    file.search = {};
}

// --- sending a file from the start ---------------------------------------------------------------

Result<Turn> Origins::start_whole(FollowedFile& file) {
    ANEL_TRY(files_.check_first_lines(file));
    if (files_.needs_scan()) return Turn::more;
    ANEL_TRY(warn_if_alike(file));
    ANEL_TRY(succeed_unread_original(file));
    auto& own = state_.files.change(file.key);
    own.first_batch = {};
    own.started_ns = last_started_ns_ = std::max(last_started_ns_ + 1, file.file.stamp.written_ns);
    file.holds_back = true;
    files_.start_reading(file, ANEL_TRY(files_.text_of(file)));
    return Turn::more;
}

/// Returns whether the file may contain lines that were already sent from the entry `key`.
Result<bool> Origins::is_alike(const FollowedFile& file, std::uint64_t key) {
    const auto& other = entry(key);
    const auto& marks = entry(file.key).fingerprint.marks;
    const auto& others = other.fingerprint.marks;
    if (marks.empty() || others.empty()) return file.search.rejected.contains(key);
    const bool agrees = entry(file.key).fingerprint.agrees_with(other.fingerprint);
    if (other.name == entry(file.key).name && !files_.is_present(key)) {
        if (agrees || other.successor != 0 || !other.is_overwritten) return agrees;
        // A file that was trimmed in place still contains the last line that was sent.
        const auto tail = files_.tail_of(key).text;
        if (tail.size() <= 2) return false;
        auto reader = ANEL_TRY(files_.text_of(file));
        ANEL_TRY(reader.fill());
        return reader.rest().find(tail.substr(tail.rfind(tail.back(), tail.size() - 2) + 1)) != tail.npos;
    }
    // A new live file may contain only its header so far.
    return agrees && !(file.file.role == Role::live && marks.size() == 1 && others.size() > 1);
}

/// Returns whether the previous file with this name was at least partly sent, and then disappeared without leaving a
/// known copy. After `sed -i`, for example, the new file may repeat any of the old lines.
bool Origins::replaces_sent_file(const FollowedFile& file) {
    const auto& own = entry(file.key);
    for (const auto& [key, other] : state_.files.all() | std::views::reverse) {
        if (key == file.key || other.name != own.name || (!other.has_position() && !state_.has_batch_of(key))) continue;
        return !own.is_archive && !files_.is_present(key) && !other.is_overwritten && other.successor == 0;
    }
    return false;
}

Result<void> Origins::warn_if_alike(const FollowedFile& file) {
    for (const auto& [key, other] : state_.files.all() | std::views::reverse) {
        if (key == file.key || (!other.has_position() && !state_.has_batch_of(key)) || !ANEL_TRY(is_alike(file, key)))
            continue;
        // Fingerprints are coarse after line 8, so short files with a long common header can match by accident. Compare
        // the full hashes to avoid a false warning.
        if (other.name != entry(file.key).name && other.counted.bytes <= banner_bytes_max) {
            auto reader = ANEL_TRY(files_.text_of(file));
            reader.limit_to(other.counted.bytes);
            if (ANEL_TRY(reader.skip_to(other.counted.bytes)) && reader.position().hash != other.counted.hash) continue;
        }
        context_.warn(
            std::format("{} starts with the same data as {}, but may be a new file. Sending it from the start, so "
                        "lines may be repeated",
                        file.name(), other.name));
        return {};
    }
    if (replaces_sent_file(file))
        context_.warn(file.name() +
                      " replaces a file that was already sent. Sending it from the start, so lines may be repeated");
    return {};
}

/// Estimates whether `file` contains all the data of an entry that was never sent and therefore has no hash. If the
/// entry's file is open, this reads its first lines and may mark it as overwritten.
Result<bool> Origins::probe_unread_entry(const FollowedFile& file, std::uint64_t key) {
    const auto& own = entry(file.key);
    const auto& other = entry(key);
    const auto& marks = other.fingerprint.marks;
    const bool has_its_name = stem_of(other.name) == stem_of(own.name);
    if (auto* open = files_.find(key)) {
        // Archives are read first, so we may reach an archive while its uncompressed original is still unread.
        if (!own.is_archive || !open->handle.valid() || (!open->is_removed() && !has_its_name)) return false;
        ANEL_TRY(files_.check_first_lines(*open));
        if (other.identity.created_ns > own.identity.created_ns) return false;
        // An empty file has no fingerprint, but its archive must be empty too.
        if (marks.empty()) return has_its_name && open->text_bytes == 0 && file.search.archive_bytes == 0;
        if (marks.size() > own.fingerprint.marks.size()) return false;
    } else if (own.is_archive && file.search.archive_bytes < other.seen_bytes) {
        return false;
    }
    if (!own.is_archive && file.text_bytes < other.seen_bytes) return false;
    if (!marks.empty()) return !own.fingerprint.marks.empty() && own.fingerprint.agrees_with(other.fingerprint);
    // An uncompressed file could be either a copy of the entry's file or a newer log file that was renamed. Treat it as
    // a copy only if it was created after another file had taken over the entry's name.
    const auto is_next_and_older = [&](const FollowedFile& next) {
        return entry(next.key).name == other.name && next.key > key && next.file.created_ns <= file.file.created_ns;
    };
    const bool was_listed = other.identity != FileIdentity{};
    if (was_listed && !own.is_archive && !has_its_name && !other.is_overwritten &&
        std::ranges::none_of(files_.all() | std::views::values, is_next_and_older))
        return false;
    // The entry has no fingerprint, so we can only compare names. If `file` already has an original, the names must
    // have the same stem.
    const bool was_archive = other.name.ends_with(".gz") || other.name.ends_with(".zst");
    return other.name != own.name && !was_archive && (file.search.original == 0 || has_its_name);
}

/// If `file` is a copy or an archive of an unread file, records it as the successor, so that no loss is reported.
Result<void> Origins::succeed_unread_original(const FollowedFile& file) {
    std::uint64_t best = 0;
    for (const auto& [key, other] : state_.files.all()) {
        if (key == file.key || other.has_position() || other.finished || state_.has_batch_of(key)) continue;
        if (best != 0 && stem_of(other.name) != stem_of(entry(file.key).name)) continue;
        if (ANEL_TRY(probe_unread_entry(file, key)) && may_come_from(file, key)) best = key;
    }
    if (best != 0) state_.files.change(best).successor = file.key;
    return {};
}

Result<void> Origins::refuse_shredded(const FollowedFile& file) {
    // `shred` keeps the file size or rounds it up to a whole block.
    const auto bytes = file.file.stamp.bytes;
    const auto was_here = [&](const FileEntry& other) {
        return other.is_overwritten && other.finished && other.identity == file.file.identity &&
               (bytes == other.counted.bytes || (bytes > other.counted.bytes && bytes % 512 == 0));
    };
    if (file.file.role == Role::live || entry(file.key).is_archive ||
        std::ranges::none_of(state_.files.all() | std::views::values, was_here))
        return {};
    // 4 KiB of random data contains almost every byte value. A log does not, even if it is full of control characters.
    Bytes first(4096);
    first.resize(ANEL_TRY(file.handle.read(first, 0)));
    std::bitset<256> values;
    for (const auto byte : first) values.set(static_cast<std::size_t>(byte));
    if (values.count() < 250) return {};
    const auto why = file.name() + " was overwritten with random bytes, probably by shred, and will not be sent";
    if (!entry(file.key).finished) context_.warn(why);
    state_.files.set(file.key, &FileEntry::finished, true);
    return failure(ErrorCode::malformed, why);
}

}  // namespace anel::command
