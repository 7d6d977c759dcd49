#include "ring/tools/send/follow/losses.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <ranges>

#include "ring/tools/send/follow/log_names.hpp"

namespace anel::command {
namespace {

std::string pattern_of(const LogFile& file) {
    return (file.path.parent_path() / pattern_for(file.path.filename().native())).string();
}

std::string truncation_of(const std::string& name, std::uint64_t lines) {
    return fmt::format("{} was truncated or rewritten after line {}", name, lines);
}

}  // namespace

void Losses::report(const std::string& why) {
    context_.say("possible loss: " + why);
    ++count_;
}

// --- files that nobody has seen ------------------------------------------------------------------

std::uint64_t Losses::newest_key() const {
    for (const auto& [key, entry] : state_.files.all() | std::views::reverse) {
        if (!entry.is_copy) return key;
    }
    return 0;
}

void Losses::before_scan() {
    newest_ = newest_key();
    const auto* open = files_.find_open(newest_);
    newest_was_open_ = open != nullptr;
    if (open != nullptr && !open->file.is_of_log()) newest_ = 0;
}

void Losses::after_scan(std::size_t added) {
    std::set<std::uint64_t> renamed;
    for (const auto& file : files_.listing().files) {
        const auto key = files_.key_of(file);
        if (key == 0 || file.is_of_log() || state_.files.at(key).is_copy) continue;
        renamed.insert(key);
        if (!renamed_.contains(key) && (key == newest_ || files_.find_open(key))) check_unread_siblings(file);
    }
    renamed_ = std::move(renamed);
    if (!state_.files.all().contains(newest_)) return;
    const auto* listed = files_.find_listed(newest_);
    const auto made = std::max<std::uint64_t>(files_.listing().created, added);
    if (!listed && newest_was_open_ && made > 1 && !state_.files.at(newest_).is_overwritten)
        state_.files.set(newest_, &FileEntry::may_precede_lost_files, true);
    if (added > 0 && (!listed || listed->role == Role::rotated))
        state_.files.set(newest_, &FileEntry::checks_numbers, true);
}

/// If the newest file that we knew is `app.log.3` now, the one of `app.log.1` and `app.log.2` that is not there.
std::optional<std::string> Losses::missing_number(std::uint64_t key) const {
    const auto number_of = [](const LogFile& file) { return rotation_number(file.path.filename().native(), file.log); };
    const auto* known = files_.find_listed(key);
    if (known == nullptr || known->role != Role::rotated || !number_of(*known)) return std::nullopt;
    const auto own = *number_of(*known);
    std::set<std::uint64_t> lower;
    for (const auto& file : files_.listing().files) {
        const auto other = files_.key_of(file);
        if (file.role != Role::rotated || file.log != known->log || !number_of(file) || number_of(file) == own)
            continue;
        // This writer counts upwards, and removes its lowest numbers.
        if (other != 0 && !state_.files.at(other).is_copy && (number_of(file) > own) == (other > key))
            return std::nullopt;
        if (number_of(file) < own) lower.insert(*number_of(file));
    }
    for (std::uint64_t number = 1; number < own && (own == 2 || !lower.empty()); ++number) {
        if (!lower.contains(number))
            return fmt::format("{}.{} is not there", (known->path.parent_path() / known->log).string(), number);
    }
    return std::nullopt;
}

/// A file that was being read has got a name that no rule knows. So later ones may have such names, too.
void Losses::check_unread_siblings(const LogFile& renamed) {
    const auto pattern = pattern_of(renamed);
    for (const auto& file : files_.listing().files) {
        if (files_.key_of(file) != 0 || file.is_of_log() || file.stamp.bytes == 0 || !is_older(renamed, file)) continue;
        const bool is_its_archive = file.path.native().starts_with(renamed.path.native() + ".");
        if (is_its_archive || ::fnmatch(pattern.c_str(), file.path.c_str(), FNM_PATHNAME) != 0) continue;
        return report(fmt::format("{} came after {}, and is not read; to send such files, add --follow '{}'",
                                  file.path.string(), renamed.path.string(), pattern));
    }
}

// --- files that were known -----------------------------------------------------------------------

void Losses::taken_over(std::uint64_t key, const OpenFile& by) {
    const auto& entry = state_.files.at(key);
    // What is written between the copy and the truncation is in neither file.
    if (entry.is_overwritten && entry.identity != by.file.identity && !entry.finished && !entry.is_loss_settled &&
        !entry.is_copy)
        report(fmt::format("{}; the rest is read from {}", truncation_of(entry.name, state_.durable_lines(key)),
                           by.name()));
}

/// If the newest file has gone after its copy or archive was closed, that one has to take its place. Otherwise no file
/// would be missed when retention gets ahead of us.
void Losses::reopen_copy_of_newest() {
    const auto newest = newest_key();
    if (newest == 0 || files_.find_present(newest) || !state_.files.at(newest).has_position()) return;
    const auto copy = key_with_text_of(newest);
    if (copy == 0 || !state_.files.at(copy).is_copy || state_.files.at(newest).is_overwritten) return;
    state_.files.set(newest, &FileEntry::finished, false);
    if (!files_.find_open(copy)) state_.files.set(copy, &FileEntry::closed, {});
}

/// A pattern may match several logs, so that a file seems finished because another log has begun a file. Its later
/// lines are then in rotated files that the pattern does not match. @return the names of such files, as in their entries
std::set<std::string> Losses::logs_with_unread_rotations() const {
    std::set<std::string> rotated_unread;
    for (const auto& file : files_.listing().files) {
        if (file.role == Role::related && files_.key_of(file) == 0 &&
            is_rotation_of(file.path.filename().native(), file.log))
            rotated_unread.insert(escaped_for_state((file.path.parent_path() / file.log).native()));
    }
    return rotated_unread;
}

bool Losses::check(std::chrono::milliseconds grace) {
    warn_of_related(grace);
    // What cannot be listed is not gone.
    const auto is_hidden = [&](const std::string& name) {
        const auto folder = std::filesystem::path{name}.parent_path();
        return files_.listing().errors.contains(name) ||
               files_.listing().errors.contains(folder.empty() ? "." : folder);
    };
    bool is_judged = true;
    std::set<std::string> reported;
    reopen_copy_of_newest();
    const auto rotated_unread = logs_with_unread_rotations();
    std::map<std::uint64_t, FollowTime> missing;
    for (auto next = state_.files.all().begin(); next != state_.files.all().end();) {
        const auto key = next->first;
        const auto& entry = next++->second;
        const bool is_finished = entry.finished && !entry.may_precede_lost_files && !entry.is_unreadable &&
                                 !rotated_unread.contains(entry.name);
        const bool is_settled = entry.is_copy || entry.is_loss_settled || is_finished;
        if (state_.has_batch_of(key) || (!files_.listing().errors.empty() && is_hidden(entry.name))) continue;
        auto why = is_settled ? std::nullopt : loss_of(key);
        if (!why && entry.checks_numbers) why = missing_number(key);
        if (why) {
            const auto since = missing_since_.try_emplace(key, context_.now()).first->second;
            missing[key] = since;
            if (context_.now() - since < grace) {
                is_judged = false;
                continue;
            }
            if (reported.insert(*why).second) report(*why);
        }
        state_.files.set(key, &FileEntry::checks_numbers, false);
        const bool is_gone = !files_.find_listed(key) && !files_.find_open(key);
        if (is_gone && !entry.has_position()) {
            state_.files.erase(key);
        } else if (why || (!is_settled && (is_gone || entry.may_precede_lost_files))) {
            auto& settled = state_.files.change(key);
            settled.is_loss_settled = is_gone || settled.is_loss_settled;
            settled.may_precede_lost_files = false;
            if (const auto* open = files_.find_open(key))
                settled.seen_bytes = std::min(settled.seen_bytes, open->known_text_bytes());
        }
    }
    missing_since_ = std::move(missing);
    return is_judged;
}

std::optional<std::string> Losses::loss_of(std::uint64_t key) const {
    const auto& entry = state_.files.at(key);
    const auto lines = state_.durable_lines(key);
    if (entry.is_overwritten) return truncation_of(entry.name, lines);
    const auto* open = files_.find_open(key);
    if (open != nullptr && !entry.may_precede_lost_files) {
        if (open->is_archive && (!open->reader || open->is_unread)) return std::nullopt;
        const auto bytes = open->known_text_bytes();
        if (bytes >= entry.seen_bytes) return std::nullopt;
        return fmt::format("{} has {} bytes, and it had {}", entry.name, bytes, entry.seen_bytes);
    }
    if (files_.find_listed(key) || key_with_text_of(key) != 0) return std::nullopt;
    if (!entry.has_position() && was_rotated_unread(key)) return std::nullopt;
    if (open != nullptr)
        return fmt::format("{} was removed, and files that came after it may be gone as well", entry.name);
    return fmt::format("a file that was {} is gone or moved away; it was read up to line {}", entry.name, lines);
}

/// A file that is there and has all that we know of this one's text; 0: none.
std::uint64_t Losses::key_with_text_of(std::uint64_t key) const {
    const auto& own = state_.files.at(key);
    const auto found = std::ranges::find_if(state_.files.all(), [&](const auto& one) {
        const auto& other = one.second;
        const bool has_it = own.has_position() ? other.counted == own.counted && own.seen_bytes <= own.counted.bytes
                                               : !own.fingerprint.marks.empty() && other.seen_bytes >= own.seen_bytes &&
                                                     other.fingerprint.marks.size() >= own.fingerprint.marks.size() &&
                                                     other.fingerprint.agrees_with(own.fingerprint);
        return has_it && one.first != key && files_.find_listed(one.first) != nullptr;
    });
    return found == state_.files.all().end() ? 0 : found->first;
}

/// Nothing of this file was read, so its archive or its copy cannot be told from other files. We trust that one of the
/// later files is that, if retention has not even reached the file before it.
bool Losses::was_rotated_unread(std::uint64_t key) const {
    const auto& own = state_.files.at(key);
    bool has_later = false;
    bool has_later_plain = false;
    bool has_later_archive = false;
    for (const auto& file : files_.listing().files) {
        if (!file.is_of_log() || file.created_ns < own.created_ns || files_.key_of(file) == 0) continue;
        const bool is_live = file.role == Role::live;
        has_later = has_later || !is_live || file.stamp.bytes >= own.seen_bytes;
        if (!is_live) (state_.files.at(files_.key_of(file)).is_archive ? has_later_archive : has_later_plain) = true;
    }
    if (!has_later || own.is_unreadable || !own.fingerprint.marks.empty()) return false;
    for (const auto& [earlier, entry] : state_.files.all() | std::views::reverse) {
        if (earlier < key && entry.has_position() && !entry.is_copy)
            return files_.find_listed(earlier) || key_with_text_of(earlier) != 0;
    }
    return has_later_archive || !has_later_plain;
}

// --- files that are not read ---------------------------------------------------------------------

void Losses::warn_of_related(std::chrono::milliseconds grace) {
    std::map<std::string, FollowTime> related;
    std::map<std::string, std::vector<std::string>> by_pattern;
    for (const auto& file : files_.listing().files) {
        if (file.role != Role::related) continue;
        const auto known = related_since_.find(file.path);
        auto& since = related[file.path] = known != related_since_.end() ? known->second : context_.now();
        if (since == FollowTime::max() || context_.now() - since < grace || file.stamp.bytes == 0 ||
            files_.key_of(file) != 0)
            continue;
        since = FollowTime::max();
        by_pattern[pattern_of(file)].push_back(file.path);
    }
    related_since_ = std::move(related);
    for (const auto& [pattern, paths] : by_pattern) {
        const auto more = paths.size() > 1 ? fmt::format(" (and {} more)", paths.size() - 1) : "";
        context_.say(fmt::format("{}{} is not read; if it belongs to this log, add --follow '{}'",
                                 std::ranges::min(paths), more, pattern));
    }
}

std::optional<Error> Losses::unread_successor() const {
    std::uint64_t last_write_ns = 0;
    for (const auto& file : files_.listing().files) {
        if (file.is_of_log()) last_write_ns = std::max(last_write_ns, file.stamp.written_ns);
    }
    for (const auto& file : files_.listing().files) {
        if (file.role != Role::related || files_.key_of(file) != 0 || file.stamp.bytes == 0 ||
            file.created_ns <= last_write_ns)
            continue;
        if (!differs_only_in_digits(file.path.filename().native(), file.log)) continue;
        return Error{ErrorCode::io_failed,
                     fmt::format("the log seems to go on in {}, which was not read", file.path.string()),
                     fmt::format("add --follow '{}'", pattern_of(file))};
    }
    return std::nullopt;
}

}  // namespace anel::command
