#include "ring/tools/send/follow/waiting_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using Compared = OpenFile::Compared;

/// Newer files wait for an incomplete archive until it has not grown for this long.
constexpr auto partial_archive_timeout = 10s;
/// A file that takes long to compare is compared again only when it pauses, or after this time.
constexpr auto compare_interval = 5s;
constexpr auto pause_time = 200ms;
constexpr std::uint64_t quickly_compared_bytes = 1024 * 1024;

}  // namespace

WaitingFiles::Step WaitingFiles::start_next(std::size_t piece_bytes, bool is_last) {
    auto& waiting = files_.waiting();
    for (std::size_t index = 0; index < waiting.size(); ++index) {
        auto& file = waiting[index];
        const auto is_whole = files_.refresh(file);
        if (!is_whole) files_.set_error(file.key, is_whole.error());
        if (!is_whole.value_or(true)) {
            files_.overwritten(file.key);
            return Step::changed;
        }
        if (file.text_bytes == 0) {
            // The newest one stays open, because the writer is most likely to begin there.
            const bool is_newest =
                file.file.role == Role::live || (index + 1 == waiting.size() && !files_.has_writer_left(file));
            if ((file.is_removed() || !is_newest) && files_.is_quiet(file, quiet_time)) close(waiting[index--]);
            continue;
        }
        const bool has_newer = files_.has_writer_left(file) || has_newer_text(index);
        if (is_due(file, has_newer)) {
            if (!state_.batches.empty()) return Step::needs_acks;
            if (files_.needs_scan()) return Step::changed;
            const auto key = file.key;
            const auto started = compare(file, has_newer, piece_bytes);
            if (started) files_.forget_error(key);
            else files_.set_error(key, started.error());
            if (started.value_or(false)) return Step::changed;
            if (!started) file.compared = {Compared::failed, file.file.stamp, file.text_bytes, context_.now()};
        }
        if (blocks_newer_files(file, has_newer)) return Step::blocked;
        if (may_close(file, is_last)) close(waiting[index--]);
    }
    // Such a file lets newer ones pass, because one of them may have the text that it has to be compared with.
    const auto is_unclear = [](const OpenFile& file) {
        return file.compared && file.compared->outcome == Compared::unclear;
    };
    return std::ranges::any_of(waiting, is_unclear) ? Step::blocked : Step::nothing;
}

/// Whether a waiting file after this one has text of its own. One that was made earlier may be its original.
bool WaitingFiles::has_newer_text(std::size_t index) {
    const auto created_ns = files_.waiting()[index].file.created_ns;
    return std::ranges::any_of(files_.waiting() | std::views::drop(index + 1), [&](OpenFile& later) {
        return later.file.created_ns >= created_ns && !entry(later.key).is_copy &&
               files_.refresh(later).value_or(false) && later.text_bytes > 0;
    });
}

bool WaitingFiles::is_complete(const OpenFile& file, bool has_newer) const {
    return (has_newer || file.is_removed()) && files_.is_quiet(file, quiet_time);
}

bool WaitingFiles::is_due(const OpenFile& file, bool has_newer) const {
    if (!file.compared) return true;
    const auto& last = *file.compared;
    const auto since = context_.now() - last.at;
    const bool has_changed = last.stamp != file.file.stamp || last.text_bytes != file.text_bytes;
    if (last.outcome == Compared::copy && (last.has_unsent || last.may_be_new || has_changed) && last.twin != 0) {
        if (!state_.files.all().contains(last.twin) || (last.twin_is_there && !files_.find_present(last.twin)))
            return true;
        if (!has_changed && entry(last.twin).counted != last.twin_position) return true;
    }
    if (has_changed) {
        const bool is_small = file.is_archive ? last.text_bytes <= quickly_compared_bytes / 16
                                              : file.text_bytes <= quickly_compared_bytes;
        return is_small || files_.is_quiet(file, pause_time) || since >= compare_interval;
    }
    switch (last.outcome) {
        case Compared::partial_line: return is_complete(file, has_newer);
        case Compared::partial_archive: return false;
        case Compared::unclear: return since >= quiet_time;
        case Compared::copy: return last.may_be_new && is_complete(file, has_newer);
        case Compared::failed: return since >= compare_interval * (1 + file.text_bytes / (64 * quickly_compared_bytes));
    }
    return false;
}

bool WaitingFiles::blocks_newer_files(const OpenFile& file, bool has_newer) {
    if (!file.compared) return false;
    const auto& last = *file.compared;
    if (last.outcome == Compared::copy) return last.may_be_new && has_newer;
    if (last.outcome == Compared::partial_line) return has_newer;
    if (last.outcome != Compared::partial_archive) return false;
    // An archive whose original we have open has nothing that we wait for.
    if (!files_.is_quiet(file, partial_archive_timeout)) return last.twin == 0;
    if (last.stamp == file.file.stamp && !file.is_removed())
        files_.set_error(file.key, {ErrorCode::malformed, file.name() + " is only a part of an archive"});
    return false;
}

bool WaitingFiles::may_close(const OpenFile& file, bool is_last) const {
    if (file.file.role == Role::live && !file.is_removed()) return false;
    if (!file.compared || file.compared->stamp != file.file.stamp) return false;
    const auto& last = *file.compared;
    if (last.outcome != Compared::copy)
        return file.is_removed() && (last.outcome == Compared::partial_archive || last.outcome == Compared::failed);
    return !last.may_be_new && !last.has_unsent && (file.is_archive || is_last || files_.is_quiet(file, quiet_time));
}

void WaitingFiles::close(const OpenFile& file) {
    const auto key = file.key;
    const bool has_twin =
        file.compared && file.compared->twin != key && state_.files.all().contains(file.compared->twin);
    // That a file has become an archive is no news.
    if (has_twin && !file.is_removed() && (!file.is_archive || entry(file.compared->twin).is_archive)) {
        context_.say(fmt::format("{} is a copy of {} lines of {}, and is not sent", file.name(),
                                 entry(key).counted.lines, entry(file.compared->twin).name));
    }
    if (entry(key).seen_bytes == 0) state_.files.change(key).finished = true;
    files_.close(key);
}

/// @return whether it is being read now, or the files have changed
Result<bool> WaitingFiles::compare(OpenFile& file, bool has_newer, std::size_t piece_bytes) {
    const auto last = std::exchange(file.compared,
                                    Compared{Compared::partial_line, file.file.stamp, file.text_bytes, context_.now()});
    auto match = ANEL_TRY(match_file(file, files_, state_));
    if (any_was_overwritten()) {
        file.compared.reset();
        return true;
    }
    auto& compared = *file.compared;
    if (match.kind == Match::partial_archive) {
        compared.outcome = Compared::partial_archive;
        compared.twin = match.twin;
        return false;
    }
    const bool is_old = file.file.role == Role::rotated || (file.was_overwritten && file.file.role != Role::live);
    if (is_old && match.is_binary && match.kind == Match::fresh && !file.is_archive) {
        state_.files.set(file.key, &FileEntry::is_loss_settled, true);  // it has nothing that could be lost
        return failure(ErrorCode::malformed, file.name() + " was overwritten with bytes that are no text, as by shred");
    }
    const bool has_line = !match.fingerprint.marks.empty() || file.is_archive || file.text_bytes > piece_bytes;
    if (!has_line && !is_complete(file, has_newer)) return false;
    if (match.unclear_twin != 0 && !(last && last->outcome == Compared::unclear && last->stamp == compared.stamp)) {
        compared.outcome = Compared::unclear;
        return false;
    }
    if (!entry(file.key).is_copy && !entry(file.key).fingerprint.agrees_with(match.fingerprint)) {
        losses_.report("lines that were read and not sent are no longer in " + file.name());
        state_.files.change(file.key).seen_bytes = 0;
    }
    if (match.kind == Match::copy && match.may_be_new && is_complete(file, has_newer))
        match = {.kind = Match::fresh, .twin = match.twin};
    if (match.kind == Match::copy) {
        record_copy(file, match);
        return false;
    }
    return start(file, std::move(match)).map([] { return true; });
}

/// A comparison with a file that was truncated meanwhile is worthless.
bool WaitingFiles::any_was_overwritten() {
    for (auto& [key, file] : files_.reading()) {
        if (file.is_archive || !file.reader->fill_without_zeros(file.text_bytes) || !file.reader->changed()) continue;
        files_.overwritten(std::uint64_t{key});
        return true;
    }
    return false;
}

void WaitingFiles::record_copy(OpenFile& file, const Match& match) {
    auto& copy = state_.files.change(file.key);
    copy.is_copy = true;
    copy.is_archive = file.is_archive;
    copy.first_batch = {};
    copy.counted = match.sent;
    copy.fingerprint = match.fingerprint;
    if (!match.may_be_new && file.file.role != Role::live) copy.created_ns = entry(match.twin).created_ns;
    file.compared->outcome = Compared::copy;
    file.compared->twin = match.twin;
    file.compared->twin_position = entry(match.twin).counted;
    file.compared->twin_is_there = files_.find_present(match.twin) != nullptr;
    file.compared->has_unsent = match.has_unsent;
    file.compared->may_be_new = match.may_be_new;
}

Result<void> WaitingFiles::start(OpenFile& file, Match match) {
    if (!match.reader) {
        match.reader = ANEL_TRY(files_.text_of(file));
        if (!ANEL_TRY(match.reader->pass_counted({.counted = match.sent})))
            return failure(ErrorCode::io_failed, file.name() + " has changed");
    }
    const auto alike = match.kind == Match::fresh ? match.twin : match.unclear_twin;
    // We warn only once for each file that has nothing but its header.
    const bool is_known = match.twin_is_header && std::exchange(state_.files.change(alike).is_header, true);
    if (alike != 0 && !is_known) {
        context_.say(
            fmt::format("{} begins like {}, but cannot be told from a new file. It is sent from line {}, so lines "
                        "may be repeated",
                        file.name(), entry(alike).name, match.sent.lines + 1));
    }
    // Text that was sent twice has several entries. This file contains theirs, so it is no loss that they are gone.
    for (const auto key : match.contained) {
        if (key != match.twin && !entry(key).is_overwritten && !files_.find_present(key) &&
            (file.is_archive || file.text_bytes >= entry(key).seen_bytes))
            state_.files.change(key).is_loss_settled = true;
    }
    if (match.kind == Match::fresh) {
        state_.files.change(file.key) = {.name = entry(file.key).name,
                                         .identity = file.file.identity,
                                         .created_ns = file.file.created_ns,
                                         .seen_bytes = entry(file.key).seen_bytes,
                                         .may_precede_lost_files = entry(file.key).may_precede_lost_files,
                                         .checks_numbers = entry(file.key).checks_numbers};
        files_.start_reading(file.key, std::move(*match.reader));
    } else {
        losses_.taken_over(match.twin, file);
        files_.take_over(file.key, match.twin, std::move(*match.reader));
    }
    return {};
}

}  // namespace anel::command
