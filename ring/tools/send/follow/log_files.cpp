#include "ring/tools/send/follow/log_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "common/descriptor_limit.hpp"
#include "common/escape.hpp"
#include "common/plural.hpp"
#include "ring/tools/send/follow/log_names.hpp"

namespace anel::command {
namespace {

constexpr std::size_t tails_max = 8;
/// No file has this stamp. It tells our entries from those of release 1.0, which has left zeros there.
constexpr FileStamp not_closed_yet{.written_ns = 1};

/// Makes a rotation durable before the new log is synced. Otherwise a power cut leaves f2fs with only one of the two
/// files (seen with Linux 6.1 and 6.12). An error is no reason to stop sending: many shares cannot sync a folder.
void sync_folder_of(const std::filesystem::path& log) {
    std::error_code error;
    const auto path = std::filesystem::canonical(log, error).parent_path();
    const Descriptor folder{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (folder.valid()) ::fsync(folder.get());
}

/// A write to a mapped file changes no stamp.
bool has_text_after(int file, std::uint64_t bytes) {
    std::array<char, hole_bytes_min> next{};
    return ::pread(file, next.data(), next.size(), static_cast<off_t>(bytes)) > 0 && next != decltype(next){};
}

}  // namespace

std::filesystem::path path_of(const FileEntry& entry) {
    std::string path;
    return append_unescaped(path, entry.name) ? path : entry.name;
}

LogFiles::LogFiles(const SendOptions& options, SendState& state, const FollowContext& context)
    : options_{options}, state_{state}, context_{context}, folders_{options.follow, context.state_file} {
    for (const auto& [key, entry] : state.files.all()) gone_at_start_.insert(key);
    allow_all_descriptors();
    const auto limit = static_cast<std::size_t>(::sysconf(_SC_OPEN_MAX));
    open_max_ = context.open_files_max.value_or(limit - std::min<std::size_t>(limit * 2 / 3, 64));
}

// --- scanning ------------------------------------------------------------------------------------

FollowTime LogFiles::scan_time() const {
    return needs_scan_ ? FollowTime{} : folders_.names_changed() ? rests_until_ : scan_at_;
}

void LogFiles::wait(std::chrono::milliseconds most) {
    const auto now = context_.now();
    const auto until_scan = std::chrono::ceil<std::chrono::milliseconds>(std::max(scan_time(), now) - now);
    for (const int watch : folders_.wait(std::min(most, until_scan))) {
        if (const auto found = watches_.find(watch); found != watches_.end()) refresh(files_.at(found->second));
    }
}

void LogFiles::scan() {
    scanned_at_ = context_.now();
    needs_scan_ = false;
    list();
    // After the listing, because overlayfs gives an open file another identity when it is first written to.
    refresh_all();
    for (auto next = files_.begin(); next != files_.end();) {
        if (const auto key = next++->first; find(key) == nullptr) forget(key);
    }
    take_in_listing();
    for (auto& [key, file] : files_ | std::views::reverse) {
        const bool may_open = !has_error(key) && (open_count_ < open_max_ || file.due_at != never);
        if (const auto opened = may_open ? open(file) : false; !opened) set_error(file, opened.error());
    }
    find_oldest_dated();
    if (files_.size() > open_max_ && !std::exchange(has_warned_of_limit_, true)) {
        context_.say(
            fmt::format("only {} of {} files can be open, so the idlest are closed. Lines may be missed if such a "
                        "file is removed; raise the limit on open files (ulimit -n)",
                        open_max_, files_.size()));
    }
    for (const auto& [path, error] : listing_.errors) record_error({0, path}, error);
    std::erase_if(errors_,
                  [&](const auto& one) { return one.first.first == 0 && !listing_.errors.contains(one.first.second); });
    // However large the folders are, scans take at most a fifth of the time. While the kernel reports no change, they
    // take about half a per cent.
    const auto now = context_.now();
    const std::chrono::milliseconds pause{5 * listing_.files.size() + 20 * listing_.folders};
    rests_until_ = now + 4 * (now - scanned_at_);
    scan_at_ = std::max(rests_until_, now + std::max<FollowTime::duration>(quiet_time, pause));
}

/// A file that is missing may have got a name that no rule knows. Then all files of the folders are listed.
void LogFiles::list() {
    listing_ = folders_.list(scan_at_ == FollowTime{} ? Role::other : Role::related);
    std::set<FileId> listed;
    for (const auto& file : listing_.files) listed.insert(id_of(file.identity));
    const auto is_missing = [&](const FollowedFile& file) {
        return file.is_listed && !listed.contains(id_of(file.file.identity));
    };
    if (std::ranges::none_of(files_ | std::views::values, is_missing)) return;
    const auto missed = std::move(listing_.missed);
    listing_ = folders_.list(Role::other);
    listing_.missed.insert(listing_.missed.end(), missed.begin(), missed.end());
}

void LogFiles::take_in_listing() {
    known_.clear();
    for (const auto& [key, entry] : state_.files.all()) {
        if (!entry.is_overwritten) known_[id_of(entry.identity)] = key;
    }
    std::set<std::uint64_t> listed;
    std::vector<const LogFile*> added;
    for (const auto& file : listing_.files) {
        if (const auto found = known_.find(id_of(file.identity)); found != known_.end())
            take_in(*listed.insert(found->second).first, file);
        else if (file.is_of_log()) added.push_back(&file);
    }
    for (auto& [key, file] : files_) {
        if (listed.contains(key) || !std::exchange(file.is_listed, false)) continue;
        file.file.role = Role::other;
        file.changed_at = context_.now();
    }
    // These get an entry, too, so that they are missed unless their archives appear.
    for (const auto& path : listing_.missed) (void)add_entry({path});
    std::ranges::sort(added, [](const auto* one, const auto* other) { return is_older(*one, *other); });
    for (const auto* file : added) take_in(known_[id_of(file->identity)] = add_entry(*file), *file);
}

void LogFiles::find_oldest_dated() {
    oldest_dated_.clear();
    for (const auto& [key, file] : files_) {
        const auto& entry = state_.files.at(key);
        if (entry.is_archive || entry.is_copy || !is_new(file) || !has_date(file.file.path.filename().native()))
            continue;
        auto& oldest = oldest_dated_[file.series];
        if (oldest == 0 || is_older(file.file, files_.at(oldest).file)) oldest = key;
    }
}

std::uint64_t LogFiles::add_entry(const LogFile& file) {
    const auto key = state_.files.next_key();
    state_.files.change(key) = {
        .name = escaped_for_state(file.path.native()), .identity = file.identity, .closed = not_closed_yet};
    return key;
}

void LogFiles::take_in(std::uint64_t key, const LogFile& listed) {
    const auto& entry = state_.files.at(key);
    const auto [found, is_added] = files_.try_emplace(key);
    auto& file = found->second;
    if (is_added) {
        gone_at_start_.erase(key);
        file = {.key = key,
                .file = listed,
                .series = series_of(path_of(entry), options_.follow),
                .changed_at = context_.now()};
        if (entry.closed != listed.stamp || is_to_skip(entry)) file.wake();
    }
    file.is_listed = true;
    file.file.role = listed.role;
    file.file.log = listed.log;
    file.file.link = listed.link;
    if (!is_added && file.file.path.native() == listed.path.native()) return;
    file.file.path = listed.path;
    if (file.reader) file.reader->rename(file.name());
    if (!listed.is_of_log()) return;
    state_.files.set(key, &FileEntry::name, escaped_for_state(file.name()));
    file.series = series_of(listed.path, options_.follow);
}

void LogFiles::scan_first() {
    auto old = folders_.list(Role::rotated).files;
    std::erase_if(old, [](const LogFile& file) { return file.role != Role::rotated; });
    if (!old.empty())
        context_.say(fmt::format("skipping {} rotated before this first run", plural(old.size(), "file")));
    for (const auto& file : old) {
        auto& entry = state_.files.change(add_entry(file));
        entry.closed = file.stamp;
        entry.finished = true;
        entry.is_skipped = file.stamp.bytes > 0;
    }
    scan();
}

// --- opening and closing -------------------------------------------------------------------------

Result<bool> LogFiles::open(FollowedFile& file) {
    if (file.descriptor) return true;
    if (!file.is_listed || (open_count_ >= open_max_ && !make_room())) return false;
    auto opened = ANEL_TRY(open_source_file(file.file.path, O_RDONLY | O_NONBLOCK, file.file.link));
    auto found = file.file;
    if (!opened.valid() || !ANEL_TRY(found.stat(opened.get())) || found.identity != file.file.identity) {
        needs_scan_ = true;  // the name has passed to another file since the listing
        return false;
    }
    file.descriptor = std::make_shared<Descriptor>(std::move(opened));
    ++open_count_;
    watches_[file.watch = folders_.watch(file.descriptor->get())] = file.key;
    ANEL_TRY(file.file.stat(file.descriptor->get()));
    ANEL_TRY(take_in_change(file));
    return true;
}

/// Closes the file whose last write is the oldest. One that is being read stays open, and so does one that could not be
/// opened again. One that waits for its first turn is closed only if no other can be.
bool LogFiles::make_room() {
    FollowedFile* idlest = nullptr;
    const auto rank = [](const FollowedFile& file) {
        return std::pair{file.due_at != never, file.file.stamp.written_ns};
    };
    for (auto& [key, file] : files_) {
        const bool is_in_use = file.due_at != never && (file.reader || file.search.reader || file.zeros_from);
        if (!file.descriptor || !file.is_listed || file.is_removed() || is_in_use) continue;
        if (idlest == nullptr || rank(file) < rank(*idlest)) idlest = &file;
    }
    if (idlest != nullptr) close(*idlest);
    return idlest != nullptr;
}

void LogFiles::close(FollowedFile& file) {
    if (!file.descriptor) return;
    if (file.reader) tails_.emplace_front(file.key, Tail{file.reader->position(), file.reader->tail()});
    if (tails_.size() > tails_max) tails_.pop_back();
    folders_.unwatch(file.watch);
    watches_.erase(file.watch);
    file.reader.reset();
    file.search = {};
    file.descriptor.reset();
    --open_count_;
}

void LogFiles::forget(std::uint64_t key) {
    close(files_.at(key));
    files_.erase(key);
    forget_error(key);
}

void LogFiles::overwritten(FollowedFile& file) {
    state_.files.change(file.key).is_overwritten = true;
    needs_scan_ = true;
}

void LogFiles::start_reading(FollowedFile& file, LineReader reader) {
    if (file.file.is_named()) sync_folder_of(file.file.path);
    auto& entry = state_.files.change(file.key);
    count_up_to(reader.position(), entry);
    entry.is_copy = false;
    reader.limit_to(UINT64_MAX);
    reader.rename(file.name());
    file.reader = std::move(reader);
    file.search = {};
}

// --- changes -------------------------------------------------------------------------------------

/// The newest first, while they are read oldest first. So lines from before a rotation are sent before those after it.
void LogFiles::refresh_all() {
    for (auto& [key, file] : files_ | std::views::reverse) refresh(file);
}

void LogFiles::refresh(FollowedFile& file) {
    const auto stamp = file.file.stamp;
    if (!file.descriptor) {
        LogFile found{file.file.path};
        if (!found.stat().value_or(false) || found.identity != file.file.identity || found.stamp == stamp) return;
        file.file.stamp = found.stamp;
        return file.wake();
    }
    const auto refreshed = file.file.stat(file.descriptor->get()).and_then([&](bool) -> Result<void> {
        state_.files.set(file.key, &FileEntry::identity, file.file.identity);
        const bool may_be_mapped = file.text_bytes < stamp.bytes && !file.zeros_from;
        if (file.file.stamp == stamp && !(may_be_mapped && has_text_after(file.descriptor->get(), file.text_bytes)))
            return {};
        file.recheck = file.file.stamp.bytes == stamp.bytes && !may_be_mapped ? Recheck::all : Recheck::first_lines;
        return take_in_change(file);
    });
    if (!refreshed) set_error(file, refreshed.error());
}

Result<void> LogFiles::take_in_change(FollowedFile& file) {
    const auto& entry = state_.files.at(file.key);
    const bool has_changed = file.file.stamp != entry.closed;
    if (has_changed) file.wake();
    if (!file.reader) {
        // A format that is not read is an error only when it is the file's turn.
        const bool is_archive = Decompressor::open(file.descriptor->get(), file.name()).value_or(nullptr) != nullptr;
        if (is_archive != entry.is_archive && !entry.has_position()) {
            state_.files.change(file.key).is_archive = is_archive;
            state_.files.change(file.key).seen_bytes = 0;  // its first bytes were taken for text
            file.search = {};
        }
    }
    // A finished file may be used again for more text than it had. That must not count as unsent text of the old one.
    if (entry.finished && has_changed) ANEL_TRY(check_first_lines(file));
    file.zeros_from = file.file.stamp.bytes;
    return measure(file);
}

Result<void> LogFiles::measure(FollowedFile& file) {
    const auto& entry = state_.files.at(file.key);
    if (entry.is_overwritten) file.zeros_from.reset();
    if (!file.zeros_from) return {};
    if (!entry.is_archive && !ANEL_TRY(trim_zeros(file.descriptor->get(), *file.zeros_from, file.name()))) return {};
    auto bytes = *std::exchange(file.zeros_from, std::nullopt);
    // With -z the first of the zeros ends a message, and a few more are empty ones.
    if (const auto size = file.file.stamp.bytes; options_.split_at_nul && bytes < size)
        bytes = size - bytes < hole_bytes_min ? size : bytes + (bytes > 0 ? 1 : 0);
    // A power cut may take text that was not sent, and leave the rest as it was.
    const bool has_lost_text = !entry.is_archive && bytes < entry.seen_bytes;
    if (bytes < file.text_bytes || (has_lost_text && (bytes < entry.counted.bytes || entry.counted.bytes == 0))) {
        overwritten(file);
        return {};
    }
    if (has_lost_text)
        report_loss(fmt::format("{} has {}, and it had {}", file.name(), plural(bytes, "byte"), entry.seen_bytes));
    if (bytes > file.text_bytes) file.changed_at = context_.now();
    if (std::exchange(file.text_bytes, bytes) == 0) file.text_since = file.changed_at;
    if (!entry.is_archive && file.file.stamp != entry.closed) record_size(file.key, bytes);
    return {};
}

void LogFiles::record_size(std::uint64_t key, std::uint64_t bytes) {
    if (bytes == state_.files.at(key).seen_bytes) return;
    auto& entry = state_.files.change(key);
    entry.seen_bytes = bytes;
    if (bytes <= entry.counted.bytes) return;
    entry.finished = false;
    entry.successor = 0;
}

Result<void> LogFiles::check_first_lines(FollowedFile& file) {
    auto reader = ANEL_TRY(text_of(file));
    reader.limit_to(is_new(file) ? std::min(file.text_bytes, first_lines_bytes) : first_lines_bytes);
    // Of a short file we have more than the fingerprint: the hash of all that was read.
    const auto read =
        file.reader && file.reader->position().bytes <= first_lines_bytes ? file.reader->position() : Prefix{};
    ANEL_TRY(reader.skip_to(read.bytes));
    const bool has_same_hash = reader.position().hash == read.hash;
    ANEL_TRY(reader.skip_to(first_lines_bytes));
    const auto& known = state_.files.at(file.key).fingerprint;
    if (!has_same_hash || !reader.fingerprint().agrees_with(known)) overwritten(file);
    else if (is_new(file) && reader.fingerprint().marks.size() > known.marks.size())
        state_.files.change(file.key).fingerprint = reader.fingerprint();
    return {};
}

void LogFiles::recheck(FollowedFile& file) {
    if (file.due_at != never || state_.has_batch_of(file.key)) return;
    const auto what = std::exchange(file.recheck, Recheck::nothing);
    const auto& entry = state_.files.at(file.key);
    if (what == Recheck::nothing || !file.reader || entry.is_archive || entry.is_overwritten) return;
    if (what == Recheck::all && file.reader->position().bytes > first_lines_bytes) {
        file.reader.reset();  // its next turns hash it from the start, as after a restart
        file.wake();
    } else if (const auto checked = check_first_lines(file); !checked) {
        set_error(file, checked.error());
    }
}

// --- questions -----------------------------------------------------------------------------------

FollowedFile* LogFiles::find(std::uint64_t key) {
    const auto found = files_.find(key);
    return found == files_.end() || state_.files.at(key).is_overwritten ? nullptr : &found->second;
}

bool LogFiles::is_present(std::uint64_t key) {
    const auto* file = find(key);
    return file != nullptr && (file->descriptor ? !file->is_removed() : file->is_listed);
}

bool LogFiles::is_new(const FollowedFile& file) const {
    const auto& entry = state_.files.at(file.key);
    if (file.reader || entry.is_skipped) return false;
    return entry.is_copy || (!entry.has_position() && !state_.has_batch_of(file.key));
}

/// Whether both its date and its time put an archive after a plain file that has not begun.
bool LogFiles::follows_plain_file(const FollowedFile& archive) const {
    const auto oldest = oldest_dated_.find(archive.series);
    const auto plain = oldest == oldest_dated_.end() ? files_.end() : files_.find(oldest->second);
    if (plain == files_.end() || !is_new(plain->second) || !is_older(plain->second.file, archive.file)) return false;
    const auto name = archive.file.path.filename().native();
    return has_older_name(plain->second.file.path.filename(), std::string{stem_of(name)});
}

bool LogFiles::is_read_earlier(const FollowedFile& one, const FollowedFile& other) const {
    const auto rank = [&](const FollowedFile& file) {
        const bool is_first = state_.files.at(file.key).is_archive && !follows_plain_file(file);
        return std::tuple{is_new(file), is_new(file) || !file.is_removed(), !is_first};
    };
    return rank(one) != rank(other) ? rank(one) < rank(other) : is_older(one.file, other.file);
}

/// By our own clock, or by the time of the file, which another machine may have set.
bool LogFiles::is_quiet(const FollowedFile& file, std::chrono::milliseconds time) const {
    const std::chrono::nanoseconds written{file.file.stamp.written_ns};
    const bool may_be_mapped = file.text_bytes < file.file.stamp.bytes;
    return context_.now() - file.changed_at >= time ||
           (!may_be_mapped && context_.wall().time_since_epoch() - written >= time);
}

Result<LineReader> LogFiles::text_of(const FollowedFile& file) const {
    return LineReader::of_log(file.descriptor, {file.name(), options_.separator()});
}

Tail LogFiles::tail_of(std::uint64_t key) {
    if (const auto* file = find(key); file != nullptr && file->reader)
        return {file->reader->position(), file->reader->tail()};
    const auto found = std::ranges::find(tails_, key, &decltype(tails_)::value_type::first);
    return found == tails_.end() ? Tail{} : found->second;
}

// --- errors --------------------------------------------------------------------------------------

void LogFiles::record_error(const ErrorSource& source, Error error) {
    errors_.try_emplace(source, LastingError{{}, context_.now()}).first->second.error = std::move(error);
}

void LogFiles::set_error(FollowedFile& file, Error error) {
    record_error({file.key, ""}, std::move(error));
    file.search = {};
    file.holds_back = false;
    // The next attempt may read all of it again.
    file.due_at = context_.now() + quiet_time * (1 + file.text_bytes / (1024 * 1024));
}

void LogFiles::report_errors() {
    for (auto& [source, one] : errors_) {
        if (context_.now() - one.since >= quiet_time && !std::exchange(one.is_reported, true))
            context_.say(one.error.message() + "; trying again");
    }
}

std::optional<Error> LogFiles::any_error() const {
    return errors_.empty() ? std::nullopt : std::optional{errors_.begin()->second.error};
}

void LogFiles::report_loss(const std::string& why) {
    context_.say("possible loss: " + why);
    ++losses_;
}

}  // namespace anel::command
