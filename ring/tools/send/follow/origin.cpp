#include "ring/tools/send/follow/origin.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bitset>
#include <ranges>

#include "common/plural.hpp"
#include "ring/tools/send/follow/log_names.hpp"

namespace anel::command {
namespace {

/// Newer files wait for an incomplete archive until it has not grown for this long.
constexpr std::chrono::seconds partial_archive_timeout{10};
/// So few lines may be a header, or all that a job says.
constexpr std::uint64_t header_lines_max = 8;
/// No job says more than this twice, and no banner is longer.
constexpr std::uint64_t banner_bytes_max = 64 * 1024;

/// Whether `name` is what a rotation or a compression makes of `earlier`.
bool is_named_after(const std::string& name, const std::string& earlier) {
    const auto stem = stem_of(earlier);
    return stem_of(name) == stem || log_name_of(name) == stem || is_rotation_of(name, stem);
}

}  // namespace

Origins::Origins(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context)
    : files_{files}, options_{options}, state_{state}, context_{context} {
    for (const auto& [key, known] : state.files.all()) last_started_ns_ = std::max(last_started_ns_, known.started_ns);
}

Result<Turn> Origins::search(FollowedFile& file, bool is_last) {
    auto& search = file.search;
    const auto twin = ANEL_TRY(next_twin(file));
    // As long as the twin is there, its lines are read from there, and no newer file has to wait for this one.
    file.holds_back = !files_.is_present(twin);
    if (entry(file.key).is_archive && !search.is_whole) {
        if (const auto turn = ANEL_TRY(check_archive(file, is_last)); !search.is_whole) return turn;
        if (std::exchange(search.reader, std::nullopt)->position().bytes == 0) return start_whole(file);
    }
    if (twin == 0) return start_whole(file);
    if (std::exchange(search.twin, twin) != twin) {
        search.reader = ANEL_TRY(files_.text_of(file));
        search.twin_reader.reset();
    }
    return compare(file, is_last);
}

// --- the names -----------------------------------------------------------------------------------

/// Whether the names allow that the file was made from that of this entry. A file has only one successor, so of two
/// archives with the same text, the second one is sent. But a file that is still there may be copied again.
bool Origins::may_come_from(const FollowedFile& file, std::uint64_t key) {
    const auto& own = entry(file.key);
    const auto& other = entry(key);
    const bool is_present = files_.is_present(key);
    const bool is_free = other.successor == 0 || other.successor == file.key;
    if (own.successor == key) return true;  // it was compressed before its turn, and its archive was sent first
    if (own.name == other.name) return is_free && !is_present;  // replaced, as by rsync
    const auto path = path_of(other);
    const auto name = path_of(own).filename().string();
    const auto earlier = path.filename().string();
    // The series depends on which files exist, so that of the file may date from the middle of a rotation.
    const auto is_in_series = [&] {
        const auto series = series_of(path, options_.follow);
        return series == file.series || series == series_of(path_of(own), options_.follow);
    };
    // An archive may be moved, but nothing is made from it. `job.log` beside `job.log.gz` is the next run.
    if (other.is_archive)
        return is_free && !is_present && (name == earlier || (other.is_skipped && own.is_archive)) && is_in_series();
    if (is_named_after(name, earlier)) return (is_free || is_present) && is_in_series();
    if (!is_free || !own.is_archive) return false;
    if (looks_related(name, earlier) && keeps_numbers_of(name, earlier)) return is_in_series();
    // Under a pattern, `job.1.log` and `job.2.log.gz` may be two logs.
    const bool may_shift = file.file.role != Role::matched || rotation_number(name, log_name_of(name));
    if (may_shift && !is_present && is_shifted_from(name, earlier)) return is_in_series();
    // The archives of the only log that has a plain name may be called anything.
    const auto is_another = [&](const std::string& given) { return !is_pattern(given) && given != path.native(); };
    return file.file.role == Role::matched && std::ranges::count(options_.follow, path.native()) > 0 &&
           std::ranges::none_of(options_.follow, is_another);
}

/// Whether the file has replaced that of this entry, and is long enough to have the text that its successor lacks.
/// It cannot continue from the same position as the successor, but it can show that nothing was lost.
bool Origins::may_have_rest_of(const FollowedFile& file, std::uint64_t key) {
    const auto& gone = entry(key);
    if (gone.name != entry(file.key).name || gone.finished || gone.is_overwritten || files_.find(key) != nullptr)
        return false;
    if (gone.successor == file.key || !state_.files.all().contains(gone.successor)) return false;
    return entry(gone.successor).seen_bytes < gone.seen_bytes && gone.seen_bytes <= file.text_bytes;
}

/// Whether the position of this entry is about to move.
bool Origins::is_being_sent(std::uint64_t key) {
    const auto* file = files_.find(key);
    return state_.has_batch_of(key) ||
           (file != nullptr && file->due_at != never && !files_.has_error(key) && !entry(key).is_copy);
}

/// A live file is read after its rotated files, except for a copy of it. It does not wait for that.
Result<bool> Origins::is_unread_original(FollowedFile& live, const FollowedFile& file) {
    if (live.file.role != Role::live || !live.descriptor || live.series != file.series || entry(file.key).is_archive ||
        live.file.created_ns > file.file.created_ns || live.text_bytes < file.text_bytes)
        return false;
    ANEL_TRY(files_.check_first_lines(live));
    return entry(live.key).fingerprint.agrees_with(entry(file.key).fingerprint);
}

/// The most likely of the entries that the file may come from, or that of which the most was sent; 0: none is left.
Result<std::uint64_t> Origins::next_twin(FollowedFile& file) {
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
            if (open != nullptr && files_.is_new(*open) && !ANEL_TRY(is_unread_original(*open, file))) continue;
        }
        if ((best == 0 || rank(other) > rank(entry(best))) && (may_come_from(file, key) || may_have_rest_of(file, key)))
            best = key;
    }
    return best;
}

// --- the text ------------------------------------------------------------------------------------

/// Nothing of an archive is sent before we have seen that it is complete and undamaged.
Result<Turn> Origins::check_archive(FollowedFile& file, bool is_last) {
    auto& reader = file.search.reader;
    if (!reader) reader = ANEL_TRY(files_.text_of(file));
    if (ANEL_TRY(reader->skip_to(reader->position().bytes + turn_bytes))) return Turn::more;
    file.search.archive_bytes = reader->position().bytes;
    file.search.is_whole = !reader->is_partial_archive();
    if (file.search.is_whole) return Turn::more;
    if (is_last && !file.holds_back) return Turn::done;
    if (!files_.is_quiet(file, partial_archive_timeout) && !file.is_removed()) return Turn::wait;
    return failure(ErrorCode::malformed, file.name() + " is only a part of an archive");
}

Result<Turn> Origins::compare(FollowedFile& file, bool is_last) {
    const auto key = file.search.twin;
    const auto& twin = entry(key);
    auto& reader = *file.search.reader;
    reader.limit_to(file.text_bytes);
    const bool has_all =
        ANEL_TRY(reader.pass_bytes(std::min(twin.position_bytes(), reader.position().bytes + turn_bytes)));
    if (!reader.fingerprint().agrees_with(twin.fingerprint)) return reject(file);
    if (has_all && reader.position().bytes < twin.position_bytes()) return Turn::more;
    ANEL_TRY(reader.fill());
    if (reader.changed()) files_.overwritten(file);
    auto* const open = files_.find(key);
    if (open != nullptr) files_.refresh(*open);
    if (files_.needs_scan()) return Turn::more;

    const auto length = !has_all ? Length::shorter : reader.rest().empty() ? Length::equal : Length::longer;
    // The twin may have the rest, too. And a file that has nothing new may be a copy that is still being made.
    if (length == Length::longer ? is_being_sent(key) : !twin.has_position()) return Turn::wait;
    if (length == Length::longer && open != nullptr && !twin.is_archive && !twin.is_copy && reader.at_end() &&
        reader.position().bytes + reader.rest().size() <= open->text_bytes) {
        file.holds_back = false;  // the rest is half a line, whose end may come in the twin
        return is_last ? Turn::done : Turn::wait;
    }
    std::optional is_beginning = true;
    if (length == Length::shorter) is_beginning = ANEL_TRY(is_beginning_of_twin(file));
    if (!is_beginning) return Turn::more;
    if (length != Length::longer && !reader.is_archive() && !is_last && !files_.is_quiet(file, quiet_time))
        return Turn::wait;
    if (length == Length::shorter) return *is_beginning ? conclude(file, length) : reject(file);
    return ANEL_TRY(reader.pass_counted(twin)) ? conclude(file, length) : reject(file);
}

/// Compares a short file with the text of its twin while that is there. @return none: it needs another turn
Result<std::optional<bool>> Origins::is_beginning_of_twin(FollowedFile& file) {
    auto& search = file.search;
    const auto& own = search.reader->position();
    // After `copytruncate`, the copy lacks the last lines that we have read, and the original has none.
    if (const auto tail = files_.tail_of(search.twin);
        own.bytes <= tail.end.bytes && tail.end.bytes - own.bytes <= tail.text.size())
        return search.reader->hash_with(std::string_view{tail.text}.substr(
                   tail.text.size() - (tail.end.bytes - own.bytes))) == tail.end.hash;
    if (const auto* twin = files_.find(search.twin); !search.twin_reader && twin != nullptr && twin->descriptor)
        search.twin_reader = ANEL_TRY(files_.text_of(*twin));
    if (!search.twin_reader) return false;
    auto& other = *search.twin_reader;
    if (!ANEL_TRY(other.skip_to(std::min(own.bytes, other.position().bytes + turn_bytes)))) return false;
    if (other.position().bytes < own.bytes) return std::nullopt;
    return other.position().hash == own.hash;
}

/// The file has the text of its twin, as far as both go. Whether a new file could hardly have that by chance.
bool Origins::is_proof(const FollowedFile& file, Length length) {
    const auto& twin = entry(file.search.twin);
    const bool is_long = file.search.reader->position().lines > header_lines_max;
    if (twin.name == entry(file.key).name) {
        // Release 1.0 has not saved the time. As it did, we take it that the volume has moved while we were down.
        if (twin.closed.written_ns == 0 && !files_.was_found(file.search.twin)) return true;
        if (length == Length::longer) return is_long;
        // A job may write its file anew, with the same text. A restore keeps the time of the last write, at least to
        // the second.
        const auto written_ns = twin.closed.written_ns;
        const bool keeps_time = file.file.stamp.written_ns == written_ns ||
                                file.file.stamp.written_ns == written_ns - written_ns % 1'000'000'000;
        return keeps_time || twin.counted.bytes > banner_bytes_max;
    }
    // A header in common proves nothing if more of its lines may have been sent from another file.
    const auto has_more_in_common = [&](std::uint64_t key) {
        if (!state_.files.all().contains(key)) return false;
        const auto& other = entry(key).fingerprint;
        return other.marks.size() > twin.fingerprint.marks.size() && other.agrees_with(entry(file.key).fingerprint);
    };
    if (!is_long && length == Length::longer && std::ranges::any_of(file.search.rejected, has_more_in_common))
        return false;
    // The rest may have been sent from the original of a copy. And what has more than a finished file may be the next run.
    if ((twin.is_copy || twin.finished) && length == Length::longer) return false;
    if (!files_.is_present(file.search.twin) || twin.is_archive) return true;
    // A copy cannot have more than its original. A pattern may match app.log.1 because the writer goes on there.
    return length != Length::longer && (is_long || entry(file.key).is_archive || file.file.role != Role::matched);
}

Turn Origins::reject(FollowedFile& file) {
    const auto twin = std::exchange(file.search.twin, 0);
    file.search.rejected.insert(twin);
    if (entry(twin).successor == file.key) state_.files.change(twin).successor = 0;
    file.holds_back = true;
    return Turn::more;
}

/// The file has the text of its twin, and its reader stands after the part that was sent.
Result<Turn> Origins::conclude(FollowedFile& file, Length length) {
    const auto key = file.search.twin;
    auto& reader = *file.search.reader;
    const auto position = reader.position();
    const bool is_second = may_have_rest_of(file, key);
    const bool is_taken = !is_second && is_proof(file, length);
    // A header in common does not show what has become of a file that went while we were down.
    const bool is_replaced =
        entry(key).name == entry(file.key).name && (files_.was_found(key) || position.lines > header_lines_max);
    const auto turn = is_taken ? Turn::more : reject(file);
    // Only one file may go on from the twin's position. And even if it is sent whole, it may have all of the twin.
    const bool has_all =
        length == Length::longer || (length == Length::equal && position.bytes >= entry(key).seen_bytes);
    if ((is_taken || is_replaced) && has_all && entry(key).successor == 0)
        state_.files.change(key).successor = file.key;
    if (is_second && is_replaced && has_all) state_.files.change(key).finished = true;
    if (!is_taken) return turn;
    ANEL_TRY(succeed_unread_original(file));

    auto& own = state_.files.change(file.key);
    own.started_ns = entry(key).started_ns;
    // That a file has become an archive is no news, unless it may have been gone long before.
    if (own.is_archive == entry(key).is_archive || (entry(key).finished && !files_.was_found(key))) {
        context_.say(fmt::format("{} looks like a copy of {}; skipping {} already sent", file.name(), entry(key).name,
                                 plural(position.lines, "line")));
    }
    file.holds_back = true;
    if (length == Length::longer) {
        files_.start_reading(file, std::move(reader));
        return Turn::more;
    }
    count_up_to(position, own);
    own.first_batch = {};
    own.finished = own.started_ns == 0;  // its text is from before the first run
    own.is_copy = files_.find(key) != nullptr || entry(key).successor != file.key;  // else it is the original now
    if (file.text_bytes == file.file.stamp.bytes) own.closed = file.file.stamp;
    file.search = {};
    return Turn::done;
}

// --- a file that is sent whole -------------------------------------------------------------------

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

/// Whether the file may have lines that were sent from this entry.
Result<bool> Origins::is_alike(const FollowedFile& file, std::uint64_t key) {
    const auto& other = entry(key);
    const auto& marks = entry(file.key).fingerprint.marks;
    const auto& others = other.fingerprint.marks;
    if (marks.empty() || others.empty()) return file.search.rejected.contains(key);
    const bool agrees = entry(file.key).fingerprint.agrees_with(other.fingerprint);
    if (other.name == entry(file.key).name && !files_.is_present(key)) {
        if (agrees || other.successor != 0 || !other.is_overwritten) return agrees;
        // If it was trimmed in place, it has the last line that was sent.
        const auto tail = files_.tail_of(key).text;
        if (tail.size() <= 2) return false;
        auto reader = ANEL_TRY(files_.text_of(file));
        ANEL_TRY(reader.fill());
        return reader.rest().find(tail.substr(tail.rfind(tail.back(), tail.size() - 2) + 1)) != tail.npos;
    }
    // A new live file may have only its header yet.
    return agrees && !(file.file.role == Role::live && marks.size() == 1 && others.size() > 1);
}

/// Whether the last file that was sent under this name is gone, and nothing was made from it. After `sed -i`, the new
/// file may have any of its lines.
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
        // Short files with a banner of nine lines have the same fingerprint, but the hash tells them apart.
        if (other.name != entry(file.key).name && other.counted.bytes <= banner_bytes_max) {
            auto reader = ANEL_TRY(files_.text_of(file));
            reader.limit_to(other.counted.bytes);
            if (ANEL_TRY(reader.skip_to(other.counted.bytes)) && reader.position().hash != other.counted.hash) continue;
        }
        context_.say(fmt::format(
            "{} begins like {}, but cannot be told from a new file. It is sent whole, so lines may be repeated",
            file.name(), other.name));
        return {};
    }
    if (replaces_sent_file(file))
        context_.say(file.name() + " replaces a file that was sent. It is sent whole, so lines may be repeated");
    return {};
}

/// Whether the file may have all the text of this entry, of which nothing was sent. There is no hash to prove that.
Result<bool> Origins::may_contain_unread(const FollowedFile& file, std::uint64_t key) {
    const auto& own = entry(file.key);
    const auto& other = entry(key);
    const auto& marks = other.fingerprint.marks;
    const bool has_its_name = stem_of(other.name) == stem_of(own.name);
    if (auto* open = files_.find(key)) {
        // An archive is read before a plain file, even if that is its original.
        if (!own.is_archive || !open->descriptor || (!open->is_removed() && !has_its_name)) return false;
        ANEL_TRY(files_.check_first_lines(*open));
        if (other.identity.created_ns > own.identity.created_ns || marks.empty()) return false;
        if (marks.size() > own.fingerprint.marks.size()) return false;
    } else if (own.is_archive && file.search.archive_bytes < other.seen_bytes) {
        return false;
    }
    if (!own.is_archive && file.text_bytes < other.seen_bytes) return false;
    if (!marks.empty()) return !own.fingerprint.marks.empty() && own.fingerprint.agrees_with(other.fingerprint);
    // A plain file may be a later generation that was renamed. Only a copy is younger than the next file of that name.
    const auto is_next_and_older = [&](const FollowedFile& next) {
        return entry(next.key).name == other.name && next.key > key && next.file.created_ns <= file.file.created_ns;
    };
    const bool was_listed = other.identity != FileIdentity{};
    if (was_listed && !own.is_archive && !has_its_name && !other.is_overwritten &&
        std::ranges::none_of(files_.all() | std::views::values, is_next_and_older))
        return false;
    // We have only its name. A file with a twin is made from that, unless it has gone through this one since.
    const bool was_archive = other.name.ends_with(".gz") || other.name.ends_with(".zst");
    return other.name != own.name && !was_archive && (file.search.twin == 0 || has_its_name);
}

/// A file that was compressed or copied before any of it was sent is no loss.
Result<void> Origins::succeed_unread_original(const FollowedFile& file) {
    std::uint64_t best = 0;
    for (const auto& [key, other] : state_.files.all()) {
        if (key == file.key || other.has_position() || other.finished || state_.has_batch_of(key)) continue;
        if (best != 0 && stem_of(other.name) != stem_of(entry(file.key).name)) continue;
        if (ANEL_TRY(may_contain_unread(file, key)) && may_come_from(file, key)) best = key;
    }
    if (best != 0) state_.files.change(best).successor = file.key;
    return {};
}

Result<void> Origins::refuse_shredded(const FollowedFile& file) {
    // It keeps the size, or rounds it up to a whole block.
    const auto bytes = file.file.stamp.bytes;
    const auto was_here = [&](const FileEntry& other) {
        return other.is_overwritten && other.finished && other.identity == file.file.identity &&
               (bytes == other.counted.bytes || (bytes > other.counted.bytes && bytes % 512 == 0));
    };
    if (file.file.role == Role::live || entry(file.key).is_archive ||
        std::ranges::none_of(state_.files.all() | std::views::values, was_here))
        return {};
    // Random bytes have almost all values within 4 KiB. A log has not, even if it is full of control bytes.
    Bytes first(4096);
    first.resize(ANEL_TRY(read_at(file.descriptor->get(), first, 0, file.name())));
    std::bitset<256> values;
    for (const auto byte : first) values.set(static_cast<std::size_t>(byte));
    if (values.count() < 250) return {};
    const auto why = file.name() + " was overwritten with random bytes, as by shred, which are not sent";
    if (!entry(file.key).finished) context_.say(why);
    state_.files.set(file.key, &FileEntry::finished, true);
    return failure(ErrorCode::malformed, why);
}

}  // namespace anel::command
