#include "programs/anel/send/follow/endings.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <format>
#include <ranges>

#include "programs/anel/send/follow/log_names.hpp"

namespace anel::command {
namespace {

/// The state keeps entries for this many deleted files, because their contents may reappear in a copy or an archive.
constexpr std::size_t gone_files_max = 10'000;
/// How long a file may be missing before we report a possible loss. The shorter time applies during shutdown.
constexpr std::chrono::milliseconds missing_time{2000};
constexpr std::chrono::milliseconds last_missing_time{300};

/// Returns whether any process has the file open for writing, or nothing if that cannot be determined. The check relies
/// on the kernel refusing a read lease on such a file, so it only works on local file systems.
std::optional<bool> has_writer(const FollowedFile& file) {
    const auto& handle = file.handle;
    constexpr long zfs_magic = 0x2fc12fc1;
    constexpr std::array<long, 7> local{EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,    F2FS_SUPER_MAGIC,
                                        TMPFS_MAGIC,      zfs_magic,       OVERLAYFS_SUPER_MAGIC};
    struct statfs volume{};
    if (!handle.valid() || ::fstatfs(handle.fd(), &volume) != 0 || std::ranges::count(local, volume.f_type) == 0)
        return std::nullopt;
    // If a writer opens the file while we hold the lease, we receive a signal. The default, SIGIO, would kill the
    // process, so request SIGURG, which is ignored.
    if (::fcntl(handle.fd(), F_SETSIG, SIGURG) != 0) return std::nullopt;
    if (::fcntl(handle.fd(), F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN ? std::optional{true} : std::nullopt;
    ::fcntl(handle.fd(), F_SETLEASE, F_UNLCK);
    return false;
}

}  // namespace

bool Endings::check(bool is_stopping) {
    missing_before_ = std::exchange(missing_, {});
    find_newest();
    for (auto next = files_.all().begin(); next != files_.all().end();) {
        auto& file = next++->second;
        files_.recheck(file);
        if (entry(file.key).is_overwritten) continue;
        if (file.due_at == never && has_partial_line(file) &&
            partial_line_action(file, is_stopping) != PartialLine::hold)
            file.wake();
        if (file.is_listed) check_listed(file, is_stopping);
        else check_unlisted(file, is_stopping);
    }
    check_gone(is_stopping);
    forget_oldest();
    return missing_.empty();
}

// --- existing files ------------------------------------------------------------------------------

void Endings::find_newest() {
    // Rank an unread, non-empty plain file as the newest, because we are about to start reading it.
    const auto started_ns = [&](const FollowedFile& file) {
        const auto& known = entry(file.key);
        const bool is_next = known.started_ns == 0 && files_.is_new(file) && !known.is_archive && !known.finished;
        return is_next && file.text_bytes > 0 ? UINT64_MAX : known.started_ns;
    };
    const auto rank = [&](const FollowedFile& file) {
        return std::tuple{file.file.role == Role::live, started_ns(file), !entry(file.key).is_copy, file.key};
    };
    newest_.clear();
    for (const auto& [key, file] : files_.all()) {
        if (entry(key).is_overwritten || started_ns(file) == 0) continue;
        auto& newest = newest_[file.series];
        if (newest == 0 || rank(file) > rank(files_.all().at(newest))) newest = key;
    }
}

/// Returns the newest file in the same series, or null if `file` is the newest.
const FollowedFile* Endings::newer_than(const FollowedFile& file) {
    const auto newest = newest_.find(file.series);
    return newest == newest_.end() || newest->second == file.key ? nullptr : files_.find(newest->second);
}

/// Returns whether the application has moved on from this file. A pattern does not tell us which file is current, so a
/// file that matches one counts as rotated only if a newer file belongs to the same log, according to log_name_of().
/// For example, `job-1.log` and `job-2.log` are separate logs.
bool Endings::is_rotated(const FollowedFile& file) {
    if (!file.file.is_named() || entry(file.key).is_archive) return true;
    const auto* newer = file.file.role == Role::matched ? newer_than(file) : nullptr;
    if (newer == nullptr || entry(newer->key).is_archive) return false;
    const auto name = file.file.path.filename().native();
    const auto log = log_name_of(newer->file.path.filename().native());
    // If `app.log.1` starts with the same lines as `app.log`, it may be a copy, and the writer may still be using
    // `app.log`.
    const auto& own = entry(file.key).fingerprint;
    if (name == log && !own.marks.empty() && own.agrees_with(entry(newer->key).fingerprint)) return false;
    return newer->file.stamp.written_ns >= file.file.stamp.written_ns && log == log_name_of(name);
}

bool Endings::has_partial_line(const FollowedFile& file) const {
    const auto& known = entry(file.key);
    if (known.is_archive || known.closed == file.file.stamp || file.search.original != 0 ||
        state_.has_batch_of(file.key))
        return false;
    return (file.reader ? file.reader->position() : known.counted).bytes < file.text_bytes;
}

PartialLine Endings::partial_line_action(const FollowedFile& file, bool is_stopping) {
    if (entry(file.key).is_archive || (is_stopping && !file.is_listed)) return PartialLine::send;
    if (!is_rotated(file) || has_writer(file) == true) return PartialLine::hold;
    // `worker.2.log` may have replaced `worker.1.log`, or may belong to another worker. Since we cannot tell, hold the
    // partial line until the older file has been idle for `idle_time`.
    if (const auto* newer = file.file.role == Role::matched ? newer_than(file) : nullptr) {
        const auto name = newer->file.path.filename().native();
        if (log_name_of(name) != name && !files_.is_quiet(file, idle_time)) return PartialLine::hold;
    }
    return is_stopping || files_.is_quiet(file, quiet_time) ? PartialLine::send : PartialLine::retry;
}

bool Endings::is_sent(const FollowedFile& file) const {
    const auto& known = entry(file.key);
    if (file.due_at != never || file.search.original != 0 || state_.has_batch_of(file.key) || has_partial_line(file))
        return false;
    if (!known.is_archive || known.is_copy || known.closed == file.file.stamp) return true;
    return file.reader && !file.reader->is_partial_archive();
}

void Endings::check_listed(FollowedFile& file, bool is_stopping) {
    const auto key = file.key;
    if (!is_sent(file)) return;
    // A file that ends in zeros may be memory-mapped, in which case writes do not update its size or mtime.
    if (file.handle.valid() && file.text_bytes == file.file.stamp.bytes)
        state_.files.set(key, &FileEntry::closed, file.file.stamp);
    if (entry(key).is_archive && entry(key).closed == file.file.stamp) file.reader.reset();
    if (file.reader && files_.is_quiet(file, 10 * quiet_time)) file.reader->release_tail();

    // Never mark the newest file as finished, so that we report a loss if files are deleted faster than we can send
    // them.
    const auto* newer = newer_than(file);
    if (file.file.role == Role::live || (newer == nullptr && newest_.contains(file.series)))
        return state_.files.set(key, &FileEntry::finished, false);
    if (entry(key).finished || newer == nullptr || !entry(newer->key).has_position()) return;
    if ((!is_rotated(file) && !files_.is_quiet(file, idle_time)) || has_writer(file) == true) return;
    if (const auto why = missing_number(file); why && !report_if_lasting(key, *why, is_stopping)) return;
    state_.files.change(key).finished = true;
}

/// Describes a gap in the rotation numbers, if there is one. For example, `app.log.3` implies that `app.log.1` and
/// `app.log.2` should exist.
std::optional<std::string> Endings::missing_number(const FollowedFile& file) {
    const auto number_of = [](const LogFile& one) { return rotation_number(one.path.filename().native(), one.log); };
    const auto own = file.file.role == Role::rotated && !entry(file.key).is_copy ? number_of(file.file) : std::nullopt;
    if (!own) return std::nullopt;
    std::set<std::uint64_t> lower;
    for (const auto& [key, other] : files_.all()) {
        const auto number =
            other.file.role == Role::rotated && other.series == file.series ? number_of(other.file) : std::nullopt;
        if (!number || number == own) continue;
        const bool is_older = !files_.is_new(other) && entry(key).started_ns < entry(file.key).started_ns;
        // If newer files have higher numbers, the lowest numbers are deleted first, so it is normal for them to be
        // missing.
        if (!entry(key).is_copy && (number < own) == is_older) return std::nullopt;
        if (number < own) lower.insert(*number);
    }
    for (std::uint64_t number = 1; number < *own && (own == 2U || !lower.empty()); ++number) {
        if (!lower.contains(number))
            return std::format("{}.{} is missing", (file.file.path.parent_path() / file.file.log).string(), number);
    }
    return std::nullopt;
}

// --- missing files -------------------------------------------------------------------------------

/// Handles a file that was deleted or moved to another folder.
void Endings::check_unlisted(FollowedFile& file, bool is_stopping) {
    const auto key = file.key;
    if (!file.handle.valid() || files_.has_error(key)) return files_.forget(key);  // check_gone() reports any loss
    if (!is_sent(file)) return;
    const auto is_written = has_writer(file);
    const bool has_ended = is_written ? !*is_written && file.is_removed() : false;
    const bool is_idle = is_written != true && context_.now() - file.changed_at >= idle_time;
    if (!has_ended && !is_idle && !is_stopping) return;
    if (is_written == true) {
        files_.report_loss(file.name() +
                           " was deleted or moved, but its writer still has it open. Further lines will not be sent");
    } else {
        files_.refresh(file);  // the writer may have appended more just before closing the file
        if (!is_sent(file) || entry(key).is_overwritten) return;
    }
    settle(key);
    files_.forget(key);
}

void Endings::check_gone(bool is_stopping) {
    // Wait until all new files are classified, because one of them may be a copy or an archive of a missing file.
    const auto is_undecided = [&](const FollowedFile& file) { return file.holds_back && files_.is_new(file); };
    const bool may_judge =
        !files_.needs_scan() && std::ranges::none_of(files_.all() | std::views::values, is_undecided);
    for (const auto& [key, gone] : state_.files.all()) {
        if (gone.finished || gone.is_copy || files_.find(key) != nullptr) continue;
        if (files_.listing().may_hide(path_of(gone))) continue;
        if (!may_judge || state_.has_batch_of(key)) {
            missing_[key] = missing_before_.try_emplace(key, context_.now()).first->second;
            continue;
        }
        // With `copytruncate`, lines written between the copy and the truncation end up in neither file.
        const auto* next = state_.files.all().contains(gone.successor) ? &entry(gone.successor) : nullptr;
        const bool is_continued = next != nullptr && (next->is_archive || next->seen_bytes >= gone.seen_bytes) &&
                                  (!gone.is_overwritten || next->identity == gone.identity);
        const auto lines = state_.durable_lines(key);
        const auto why = gone.is_overwritten
                             ? std::format("{} was truncated or rewritten after line {}", gone.name, lines)
                             : std::format("{} was deleted or moved after being read up to line {}", gone.name, lines);
        if (is_continued || report_if_lasting(key, why, is_stopping)) settle(key);
    }
}

/// Reports a possible loss if the file has been missing for long enough, and returns whether it did.
bool Endings::report_if_lasting(std::uint64_t key, const std::string& why, bool is_stopping) {
    const auto since = missing_before_.try_emplace(key, context_.now()).first->second;
    // Measure up to the last scan rather than the current time, because the file may have reappeared since.
    const bool has_lasted =
        is_stopping ? context_.now() - since >= last_missing_time : files_.scanned_at() - since >= missing_time;
    if (has_lasted) files_.report_loss(why);
    else missing_[key] = since;
    return has_lasted;
}

/// Marks a missing file as finished. If the file has a duplicate, treats the duplicate as the original from now on, so
/// deleting it may trigger a loss warning.
void Endings::settle(std::uint64_t key) {
    if (std::exchange(state_.files.change(key).finished, true)) return;
    const auto successor = entry(key).successor;
    if (!state_.files.all().contains(successor) || !entry(successor).is_copy) return;
    state_.files.change(successor).is_copy = false;
    state_.files.change(successor).finished = false;
    missing_[successor] = context_.now();  // forces one more check before shutdown
}

void Endings::forget_oldest() {
    if (state_.files.all().size() <= files_.all().size() + gone_files_max || !files_.listing().errors.empty()) return;
    auto surplus = state_.files.all().size() - files_.all().size() - gone_files_max;
    for (auto next = state_.files.all().begin(); next != state_.files.all().end() && surplus > 0;) {
        const auto& [key, gone] = *next++;
        if ((!gone.finished && !gone.is_copy) || files_.all().contains(key) || state_.has_batch_of(key)) continue;
        state_.files.erase(std::uint64_t{key});
        --surplus;
    }
}

}  // namespace anel::command
