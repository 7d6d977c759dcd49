#include "programs/anel/send/follow/log_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <format>
#include <functional>
#include <ranges>
#include <tuple>

#include "common/base/descriptor.hpp"
#include "common/text/escape.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/send/follow/log_names.hpp"

namespace anel::command {
namespace {

constexpr std::size_t tails_max = 8;

/// Syncs the log's folder, so that the rename of the old log file is durable before we sync the new one. Otherwise,
/// f2fs keeps only one of the two files after a power failure (seen with Linux 6.1 and 6.12). Errors are ignored,
/// because many network file systems cannot sync a folder.
void sync_folder_of(const std::filesystem::path& log) {
    std::error_code error;
    const auto path = std::filesystem::canonical(log, error).parent_path();
    static_cast<void>(File::open_input(path, O_DIRECTORY).and_then(&File::sync));
}

/// Detects writes to a memory-mapped file, which do not update its size or mtime. Also returns true after a read error,
/// so that the caller reads the file and reports the error.
bool has_text_after(const File& file, std::uint64_t bytes) {
    std::array<char, hole_bytes_min> next{};
    return ::pread(file.fd(), next.data(), next.size(), static_cast<off_t>(bytes)) < 0 || next != decltype(next){};
}

}  // namespace

std::filesystem::path path_of(const FileEntry& entry) {
    std::string path;
    return append_unescaped(path, entry.name) ? path : entry.name;
}

LogFiles::LogFiles(const SendOptions& options, SendState& state, const FollowContext& context)
    : options_{options}, state_{state}, context_{context}, folders_{options.follow, context.state_file} {
    for (const auto& [key, entry] : state.files.all()) gone_at_start_.insert(key);
    raise_descriptor_limit();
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
    // Refresh the open files after listing the folders. On overlayfs, a file's identity changes when it is first
    // written, and an outdated identity would not match the listing.
    refresh_all();
    for (auto next = files_.begin(); next != files_.end();) {
        if (const auto key = next++->first; find(key) == nullptr) forget(key);
    }
    apply_listing();
    for (auto& [key, file] : files_ | std::views::reverse) {
        const bool may_open = !has_error(key) && (open_count_ < open_max_ || file.due_at != never);
        if (const auto opened = may_open ? open(file) : false; !opened) set_error(file, opened.error());
    }
    find_oldest_dated();
    if (files_.size() > open_max_ && !std::exchange(has_warned_of_limit_, true)) {
        context_.warn(
            std::format("only {} of {} files can be open at once, so the least active are closed. Lines may be lost if "
                        "a closed file is deleted; raise the limit on open files (ulimit -n)",
                        open_max_, files_.size()));
    }
    update_listing_errors();
    // Limit scanning to 20% of the time, however large the folders are. When the kernel reports no changes, scanning
    // takes about 0.5%.
    const auto now = context_.now();
    const std::chrono::milliseconds pause{5 * listing_.files.size() + 20 * listing_.folders};
    rests_until_ = now + 4 * (now - scanned_at_);
    scan_at_ = std::max(rests_until_, now + std::max<FollowTime::duration>(quiet_time, pause));
}

/// Lists the log's files. If a known file is missing, lists everything in the folders, in case it was renamed.
void LogFiles::list() {
    listing_ = folders_.list(scan_at_ == FollowTime{} ? Role::other : Role::related);
    std::set<FileId> listed;
    for (const auto& file : listing_.files) listed.insert(file.id());
    const auto is_missing = [&](const FollowedFile& file) {
        return file.is_listed && !listed.contains(file.file.id());
    };
    if (std::ranges::none_of(files_ | std::views::values, is_missing)) return;
    const auto missed = std::move(listing_.missed);
    listing_ = folders_.list(Role::other);
    listing_.missed.insert(listing_.missed.end(), missed.begin(), missed.end());
}

void LogFiles::apply_listing() {
    known_ = identify_files(listing_, state_.files, files_);
    std::set<std::uint64_t> listed;
    std::vector<const LogFile*> added;
    for (const auto& file : listing_.files) {
        if (const auto found = known_.find(file.id()); found != known_.end())
            track(*listed.insert(found->second).first, file);
        else if (file.is_of_log()) added.push_back(&file);
    }
    for (auto& [key, file] : files_) {
        if (listed.contains(key) || !file.is_listed) continue;
        // If an open file is missing from the listing because of an error, assume that it has not been rotated or
        // deleted.
        if (file.handle.valid() && !file.is_removed() && listing_.may_hide(file.file.path)) continue;
        file.is_listed = false;
        file.file.role = Role::other;
        file.changed_at = context_.now();
    }
    // Also add entries for files that were created and deleted between two scans. Each will be reported as a possible
    // loss, unless an archive of it appears.
    for (const auto& path : listing_.missed) (void)add_entry({path});
    std::ranges::sort(added, [](const auto* one, const auto* other) { return is_older(*one, *other); });
    for (const auto* file : added) track(known_[file->id()] = add_entry(*file), *file);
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
    state_.files.change(key) = {.name = escaped_for_state(file.path.native()), .identity = file.identity};
    return key;
}

void LogFiles::track(std::uint64_t key, const LogFile& listed) {
    const auto& entry = state_.files.at(key);
    const auto [found, is_added] = files_.try_emplace(key);
    auto& file = found->second;
    if (is_added) {
        gone_at_start_.erase(key);
        file = {.key = key,
                .file = listed,
                .series = series_of(path_of(entry), options_.follow),
                .changed_at = context_.now()};
        if (entry.closed != listed.stamp || needs_skipping(entry)) file.wake();
    }
    file.is_listed = true;
    file.file.device = listed.device;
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
        context_.warn(std::format("skipping {} that had already been rotated when this log was first followed",
                                  plural(old.size(), "file")));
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
    if (file.handle.valid()) return true;
    if (!file.is_listed || (open_count_ >= open_max_ && !close_idlest())) return false;
    auto opened = ANEL_TRY(open_source_file(file.file.path, O_RDONLY | O_NONBLOCK, file.file.link));
    auto found = file.file;
    if (!opened.valid() || !ANEL_TRY(found.stat(opened)) || found.id() != file.file.id()) {
        needs_scan_ = true;  // the file was renamed or replaced after the listing
        return false;
    }
    file.handle = std::move(opened);
    ++open_count_;
    watches_[file.watch = folders_.watch(file.handle)] = file.key;
    const auto examined = file.file.stat(file.handle).and_then([&](bool) { return handle_change(file); });
    // On error, close the file so that the next attempt starts from scratch. If it stayed open, `text_bytes` would be
    // unset and the file would look empty.
    if (!examined) close(file);
    return examined.transform([] { return true; });
}

/// Closes the least recently written file. Files that are being read, or that we would be unable to reopen, stay open.
/// A file that is waiting for its first turn is closed only as a last resort.
bool LogFiles::close_idlest() {
    FollowedFile* idlest = nullptr;
    const auto rank = [](const FollowedFile& file) {
        return std::pair{file.due_at != never, file.file.stamp.written_ns};
    };
    for (auto& [key, file] : files_) {
        const bool is_in_use = file.due_at != never && (file.reader || file.search.reader || file.zeros_from);
        if (!file.handle.valid() || !file.is_listed || file.is_removed() || is_in_use) continue;
        if (idlest == nullptr || rank(file) < rank(*idlest)) idlest = &file;
    }
    if (idlest != nullptr) close(*idlest);
    return idlest != nullptr;
}

void LogFiles::close(FollowedFile& file) {
    if (!file.handle.valid()) return;
    if (file.reader) tails_.emplace_front(file.key, Tail{file.reader->position(), file.reader->tail()});
    if (tails_.size() > tails_max) tails_.pop_back();
    folders_.unwatch(file.watch);
    watches_.erase(file.watch);
    file.reader.reset();
    file.search = {};
    file.handle = {};
    --open_count_;
}

void LogFiles::forget(std::uint64_t key) {
    close(files_.at(key));
    files_.erase(key);
    forget_error(key);
}

void LogFiles::mark_overwritten(FollowedFile& file) {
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

/// Files are refreshed newest first but read oldest first. This ensures that lines written before a rotation are sent
/// before lines written after it.
void LogFiles::refresh_all() {
    for (auto& [key, file] : files_ | std::views::reverse) refresh(file);
}

void LogFiles::refresh(FollowedFile& file) {
    const auto stamp = file.file.stamp;
    if (!file.handle.valid()) {
        LogFile found{file.file.path};
        if (!found.stat().value_or(false) || found.identity != file.file.identity || found.stamp == stamp) return;
        file.file.stamp = found.stamp;
        return file.wake();
    }
    const auto refreshed = file.file.stat(file.handle).and_then([&](bool) -> Result<void> {
        state_.files.set(file.key, &FileEntry::identity, file.file.identity);
        const bool may_be_mapped = file.text_bytes < stamp.bytes && !file.zeros_from;
        if (file.file.stamp == stamp && !(may_be_mapped && has_text_after(file.handle, file.text_bytes))) return {};
        file.recheck = file.file.stamp.bytes == stamp.bytes && !may_be_mapped ? Recheck::all : Recheck::first_lines;
        return handle_change(file);
    });
    if (!refreshed) set_error(file, refreshed.error());
}

Result<void> LogFiles::handle_change(FollowedFile& file) {
    const auto& entry = state_.files.at(file.key);
    const bool has_changed = file.file.stamp != entry.closed;
    if (has_changed) file.wake();
    file.zeros_from = file.file.stamp.bytes;
    if (!file.reader) {
        // An unsupported compression format is reported later, during the file's turn.
        const auto archive = UnpackedInput::of_archive(file.handle, file.name());
        if (!archive && archive.error().code != ErrorCode::unsupported) return std::unexpected{archive.error()};
        const bool is_archive = archive && *archive != nullptr;
        if (is_archive != entry.is_archive && !entry.has_position()) {
            state_.files.change(file.key).is_archive = is_archive;
            state_.files.change(file.key).seen_bytes = 0;  // the archive's first bytes were mistaken for text
            file.search = {};
        }
    }
    // A finished file may have been overwritten with longer contents. Check its first lines, so that we do not mistake
    // this for an append.
    if (entry.finished && has_changed) ANEL_TRY(check_first_lines(file));
    return measure(file);
}

Result<void> LogFiles::measure(FollowedFile& file) {
    const auto& entry = state_.files.at(file.key);
    if (entry.is_overwritten) file.zeros_from.reset();
    if (!file.zeros_from) return {};
    if (!entry.is_archive && !ANEL_TRY(trim_zeros(file.handle, *file.zeros_from))) return {};
    auto bytes = *std::exchange(file.zeros_from, std::nullopt);
    // With -z, the first trailing zero terminates a message, and a short run of further zeros encodes empty messages.
    if (const auto size = file.file.stamp.bytes; options_.split_at_nul && bytes < size)
        bytes = size - bytes < hole_bytes_min ? size : bytes + (bytes > 0 ? 1 : 0);
    // A power failure can drop unsent data from the end of a file and leave the rest intact.
    const bool has_lost_text = !entry.is_archive && bytes < entry.seen_bytes;
    if (bytes < file.text_bytes || (has_lost_text && (bytes < entry.counted.bytes || entry.counted.bytes == 0))) {
        mark_overwritten(file);
        return {};
    }
    if (has_lost_text)
        report_loss(std::format("{} shrank to {} from {}", file.name(), plural(bytes, "byte"), entry.seen_bytes));
    if (bytes > file.text_bytes) file.changed_at = context_.now();
    if (std::exchange(file.text_bytes, bytes) == 0) file.text_since = file.changed_at;
    if (entry.is_archive || file.file.stamp == entry.closed) return {};
    record_size(file.key, bytes);
    // Fingerprint a live file right away. The sender might be killed before it reads the file, and the next run would
    // need the fingerprint to recognize a copy instead of reporting a loss.
    if (file.file.role == Role::live && bytes > 0 && is_new(file) && entry.fingerprint.marks.empty())
        return check_first_lines(file);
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
    // For a short file, compare the hash of everything read so far, which is stricter than the fingerprint.
    const auto read =
        file.reader && file.reader->position().bytes <= first_lines_bytes ? file.reader->position() : Prefix{};
    ANEL_TRY(reader.skip_to(read.bytes));
    const bool has_same_hash = reader.position().hash == read.hash;
    ANEL_TRY(reader.skip_to(first_lines_bytes));
    const auto& known = state_.files.at(file.key).fingerprint;
    if (!has_same_hash || !reader.fingerprint().agrees_with(known)) mark_overwritten(file);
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
        file.reader.reset();  // return to the verifying phase, which hashes the file from the start
        file.wake();
    } else if (const auto checked = check_first_lines(file); !checked) {
        set_error(file, checked.error());
    }
}

// --- queries -------------------------------------------------------------------------------------

FollowedFile* LogFiles::find(std::uint64_t key) {
    const auto found = files_.find(key);
    return found == files_.end() || state_.files.at(key).is_overwritten ? nullptr : &found->second;
}

bool LogFiles::is_present(std::uint64_t key) {
    const auto* file = find(key);
    return file != nullptr && (file->handle.valid() ? !file->is_removed() : file->is_listed);
}

FilePhase LogFiles::phase_of(const FollowedFile& file) const {
    const auto& entry = state_.files.at(file.key);
    if (!file.handle.valid()) return FilePhase::closed;
    if (file.zeros_from) return FilePhase::measuring;
    if (file.reader) return FilePhase::reading;
    if (needs_skipping(entry)) return FilePhase::skipping;
    if (entry.closed == file.file.stamp) return entry.is_copy ? FilePhase::duplicate : FilePhase::unchanged;
    return is_new(file) ? FilePhase::matching : FilePhase::verifying;
}

bool LogFiles::is_new(const FollowedFile& file) const {
    const auto& entry = state_.files.at(file.key);
    if (file.reader || entry.is_skipped) return false;
    return entry.is_copy || (!entry.has_position() && !state_.has_batch_of(file.key));
}

/// Returns whether an archive is newer than an unread plain file, both by the date in its name and by its mtime.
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

/// Measures the idle time both by our own clock and by the file's mtime, which another machine may have set. The file
/// counts as quiet if either measurement reaches `time`.
bool LogFiles::is_quiet(const FollowedFile& file, std::chrono::milliseconds time) const {
    const std::chrono::nanoseconds written{file.file.stamp.written_ns};
    const bool may_be_mapped = file.text_bytes < file.file.stamp.bytes;
    return context_.now() - file.changed_at >= time ||
           (!may_be_mapped && context_.wall().time_since_epoch() - written >= time);
}

Result<LineReader> LogFiles::text_of(const FollowedFile& file) const {
    return LineReader::of_log(file.handle, {file.name(), options_.separator()});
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

/// Records new listing errors and clears the ones that no longer occur. If an error went away because the unreadable
/// path was deleted, reports a possible loss.
void LogFiles::update_listing_errors() {
    for (const auto& [path, error] : listing_.errors) record_error({0, path}, error);
    std::erase_if(errors_, [&](const auto& one) {
        const auto& [key, path] = one.first;
        if (key != 0 || listing_.errors.contains(path)) return false;
        // Do not report a loss if the deleted path was a symbolic link that we refused to follow or that formed a loop.
        const int number = one.second.error.error_number;
        if (std::error_code error; number != 0 && number != ELOOP && !std::filesystem::exists(path, error) && !error)
            report_loss(path + " could not be read earlier and no longer exists, so it may have been deleted or moved");
        return true;
    });
}

void LogFiles::set_error(FollowedFile& file, Error error) {
    record_error({file.key, ""}, std::move(error));
    file.search = {};
    file.holds_back = false;
    // Back off longer for a large file, because the next attempt may read all of it again.
    file.due_at = context_.now() + quiet_time * (1 + file.text_bytes / (1024 * 1024));
}

void LogFiles::report_errors() {
    for (auto& [source, one] : errors_) {
        if (context_.now() - one.since >= quiet_time && !std::exchange(one.is_reported, true))
            context_.warn(one.error.message() + "; trying again");
    }
}

std::optional<Error> LogFiles::any_error() const {
    return errors_.empty() ? std::nullopt : std::optional{errors_.begin()->second.error};
}

void LogFiles::report_loss(const std::string& why) {
    context_.warn("possible loss: " + why);
    ++losses_;
}

namespace {

/// Pairings are ranked by the number of leading path components in common. A file that is already open, or is still at
/// its saved path, outranks all other matches.
constexpr std::size_t rank_of_open_file = SIZE_MAX;
constexpr std::size_t rank_of_unmoved_file = SIZE_MAX - 1;

std::size_t common_components(const std::filesystem::path& one, const std::filesystem::path& other) {
    const auto end = std::mismatch(one.begin(), one.end(), other.begin(), other.end()).first;
    return static_cast<std::size_t>(std::distance(one.begin(), end));
}

}  // namespace

std::map<FileId, std::uint64_t> identify_files(const LogListing& listing, const FileEntries& entries,
                                               const std::map<std::uint64_t, FollowedFile>& followed) {
    std::map<FileId, const LogFile*> listed;
    for (const auto& file : listing.files) listed[file.id()] = &file;

    std::vector<std::tuple<std::size_t, std::uint64_t, FileId>> pairings;
    for (const auto& [key, entry] : entries.all()) {
        const auto first = listed.lower_bound({entry.identity.inode, entry.identity.created_ns, 0});
        const auto last = listed.upper_bound({entry.identity.inode, entry.identity.created_ns, UINT64_MAX});
        if (entry.is_overwritten || first == last) continue;
        if (const auto open = followed.find(key); open != followed.end() && open->second.handle.valid()) {
            pairings.emplace_back(rank_of_open_file, key, open->second.file.id());
            continue;
        }
        LogFile saved{path_of(entry)};
        const auto is_found = saved.stat();
        if (is_found.value_or(false) && saved.identity == entry.identity) {
            pairings.emplace_back(rank_of_unmoved_file, key, saved.id());
            continue;
        }
        for (auto next = first; next != last; ++next) {
            const auto& path = next->second->path;
            // If the saved path could not be checked, accept matches only in the same folder. The file may still be
            // there, and a match elsewhere may be a clone.
            if (is_found.has_value() || path.parent_path() == saved.path.parent_path())
                pairings.emplace_back(common_components(path, saved.path), key, next->first);
        }
    }

    std::ranges::sort(pairings, std::greater{});
    std::map<FileId, std::uint64_t> keys;
    std::set<std::uint64_t> assigned;
    for (const auto& [rank, key, id] : pairings) {
        if (listed.contains(id) && !keys.contains(id) && assigned.insert(key).second) keys[id] = key;
    }
    return keys;
}

}  // namespace anel::command
