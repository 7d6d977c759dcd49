#include "ring/tools/send/follow/log_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <set>

#include "common/descriptor_limit.hpp"

namespace anel::command {
namespace {

/// Some file systems report no changes, and none reports a write to a mapped file.
constexpr std::chrono::seconds scan_interval{1};
/// The entries of so many files that are gone stay in the state, because their text may come back.
constexpr std::size_t gone_files_max = 10'000;
constexpr std::size_t overwritten_max = 8;

/// Makes a rotation durable before the new log is synced. Otherwise a power cut leaves f2fs with only one of the two
/// files (seen with Linux 6.1 and 6.12). An error is no reason to stop sending: many shares cannot sync a folder.
void sync_folder_of(const std::filesystem::path& log) {
    std::error_code error;
    const auto path = std::filesystem::canonical(log, error).parent_path();
    const Descriptor folder{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (folder.valid()) ::fsync(folder.get());
}

}  // namespace

bool is_read_earlier(const OpenFile& one, const OpenFile& other) {
    return one.is_archive != other.is_archive ? one.is_archive : is_older(one.file, other.file);
}

LogFiles::LogFiles(const SendOptions& options, SendState& state, const FollowContext& context)
    : options_{options}, state_{state}, context_{context}, folders_{options.follow, context.state_file} {
    // All files that have something to send are opened at once, before another rotation can remove them.
    allow_all_descriptors();
    open_max_ = static_cast<std::size_t>(::sysconf(_SC_OPEN_MAX)) / 3;
}

bool LogFiles::wait(std::chrono::milliseconds most) {
    const auto due = [&] { return needs_scan_ ? FollowTime{} : folders_.names_changed() ? rests_until_ : scan_at_; };
    const auto now = context_.now();
    folders_.wait(std::min(most, std::chrono::ceil<std::chrono::milliseconds>(std::max(due(), now) - now)));
    return context_.now() >= due();
}

// --- scanning ------------------------------------------------------------------------------------

void LogFiles::index_listing() {
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> known;
    for (const auto& [key, entry] : state_.files.all()) {
        if (!entry.is_overwritten) known[{entry.identity.inode, entry.identity.created_ns}] = key;
    }
    listed_.clear();
    keys_.clear();
    for (const auto& file : listing_.files) {
        const auto found = known.find({file.identity.inode, file.identity.created_ns});
        if (found != known.end()) listed_[found->second] = keys_.size();
        keys_.push_back(found != known.end() ? found->second : 0);
    }
}

/// A file that is missing may have got a name that no rule knows. Then all files of the folders are listed.
void LogFiles::list() {
    const auto before = std::move(listed_);
    const bool is_first = scan_at_ == FollowTime{};
    listing_ = folders_.list(is_first ? Role::other : Role::related);
    index_listing();
    if (std::ranges::all_of(before, [&](const auto& one) { return listed_.contains(one.first); })) return;
    const auto created = listing_.created;
    listing_ = folders_.list(Role::other);
    listing_.created += created;
    index_listing();
}

void LogFiles::update_open_files() {
    std::vector<std::uint64_t> shortened;
    const auto update = [&](OpenFile& open) {
        const auto* listed = find_listed(open.key);
        open.file.role = listed ? listed->role : Role::other;
        if (listed) open.file.path = listed->path;
        state_.files.set(open.key, &FileEntry::name, escaped_for_state(open.name()));
        if (open.reader) open.reader->rename(open.name());
        // Text in a mapped file changes no stamp, so such a file is measured in any case.
        if (open.text_bytes < open.file.stamp.bytes) open.file.stamp.written_ns = 0;
        if (!refresh(open).value_or(true)) shortened.push_back(open.key);
    };
    for (auto& [key, open] : reading_) update(open);
    for (auto& open : waiting_) update(open);
    for (const auto key : shortened) overwritten(key);
}

/// @return the files that have no entry, in the order of reading
std::vector<OpenFile> LogFiles::open_changed_files() {
    std::set<std::uint64_t> open_keys;
    for (const auto& one : reading_) open_keys.insert(one.first);
    for (const auto& open : waiting_) open_keys.insert(open.key);
    std::vector<const LogFile*> changed;
    for (const auto& file : listing_.files) {
        const auto key = key_of(file);
        if (key != 0 && !file.is_of_log())
            state_.files.set(key, &FileEntry::name, escaped_for_state(file.path.native()));
        if (key == 0 ? file.is_of_log() : !open_keys.contains(key) && state_.files.at(key).closed != file.stamp)
            changed.push_back(&file);
    }
    std::ranges::sort(changed, [](const auto* one, const auto* other) { return is_older(*one, *other); });
    std::vector<OpenFile> found;
    for (const auto* file : changed) {
        has_opened_all_ = reading_.size() + waiting_.size() + found.size() < open_max_;
        if (!has_opened_all_) break;
        if (file->role >= Role::matched) sync_folder_of(file->path);
        const auto key = key_of(*file);
        const auto done = open(*file).and_then([&](std::optional<OpenFile> opened) -> Result<void> {
            if (!opened) needs_scan_ = true;
            else if (key == 0 || !ANEL_TRY(reopen(key, *opened))) found.push_back(std::move(*opened));
            return {};
        });
        if (done) {
            forget_error(key);
            continue;
        }
        // It gets an entry all the same, so that it is missed if it goes before we may read it.
        const auto failed = key != 0 ? key : state_.files.next_key();
        if (key == 0)
            state_.files.change(failed) = {.name = escaped_for_state(file->path.native()),
                                           .identity = file->identity,
                                           .created_ns = file->created_ns};
        state_.files.set(failed, &FileEntry::is_unreadable, file->stamp.bytes > state_.files.at(failed).counted.bytes);
        set_error(failed, done.error());
    }
    std::ranges::sort(found, is_read_earlier);
    return found;
}

std::size_t LogFiles::scan() {
    const auto begun = context_.now();
    needs_scan_ = false;
    has_opened_all_ = true;
    list();
    update_open_files();
    std::size_t added = 0;
    for (auto& opened : open_changed_files()) {
        add_entry(opened);
        ++added;
        waiting_.push_back(std::move(opened));
    }
    std::ranges::sort(waiting_, is_read_earlier);
    index_listing();
    for (const auto& [path, error] : listing_.errors) set_error({0, path}, error);
    std::erase_if(errors_, [&](const auto& one) {
        const auto& [key, path] = one.first;
        return key == 0 ? !listing_.errors.contains(path) : !listed_.contains(key) && find_open(key) == nullptr;
    });
    forget_oldest();
    // Scans take at most a fifth of the time, however large the folders are.
    const auto now = context_.now();
    rests_until_ = now + 4 * (now - begun);
    scan_at_ = std::max(rests_until_, now + scan_interval);
    return added;
}

void LogFiles::scan_first() {
    auto old = folders_.list(Role::rotated).files;
    std::erase_if(old, [](const LogFile& file) { return file.role != Role::rotated; });
    std::ranges::sort(old, is_older);
    if (!old.empty()) {
        context_.say(fmt::format("{} files were rotated before this first run, and are not sent", old.size()));
    }
    for (const auto& file : old) {
        // Without a hash, such a file is still known by its identity and stamp.
        state_.files.change(state_.files.next_key()) = {.name = escaped_for_state(file.path.native()),
                                                        .identity = file.identity,
                                                        .created_ns = file.created_ns,
                                                        .closed = file.stamp,
                                                        .finished = true,
                                                        .is_skipped = true};
        (void)skip(file);
    }
    scan();
}

/// Takes the hash of its text, so that it is known again when it has been compressed or copied.
Result<void> LogFiles::skip(const LogFile& file) {
    const auto opened = ANEL_TRY(open(file));
    if (!opened) return {};
    auto reader = ANEL_TRY(text_of(*opened));
    ANEL_TRY(reader.pass_bytes(UINT64_MAX));
    if (reader.is_partial_archive()) return {};
    auto& entry = state_.files.change(state_.files.next_key() - 1);
    entry.is_archive = opened->is_archive;
    entry.counted = reader.position();
    entry.fingerprint = reader.fingerprint();
    entry.closed = opened->file.stamp;
    return {};
}

/// @return none: the name has passed to another file since the listing
Result<std::optional<OpenFile>> LogFiles::open(const LogFile& file) const {
    OpenFile opened{.file = file,
                    .descriptor = ANEL_TRY(open_source_file(file.path, O_RDONLY | O_NONBLOCK, file.link))};
    if (!opened.descriptor.valid()) return std::nullopt;
    if (!ANEL_TRY(opened.file.stat(opened.descriptor.get())) || opened.file.identity != file.identity)
        return std::nullopt;
    ANEL_TRY(measure(opened));
    return opened;
}

Result<void> LogFiles::measure(OpenFile& open) const {
    const int descriptor = open.descriptor.get();
    // A format that is not read is an error only when it is the file's turn.
    if (!open.reader) open.is_archive = Decompressor::open(descriptor, open.name()).value_or(nullptr) != nullptr;
    const auto bytes = open.file.stamp.bytes;
    open.text_bytes = open.is_archive ? bytes : ANEL_TRY(bytes_before_zeros(descriptor, bytes, open.name()));
    // With -z the first of the zeros ends a message, and a few more are empty ones.
    if (options_.split_at_nul && open.text_bytes < bytes)
        open.text_bytes =
            bytes - open.text_bytes < hole_bytes_min ? bytes : open.text_bytes + (open.text_bytes > 0 ? 1 : 0);
    open.changed_at = context_.now();
    open.is_unread = true;
    return {};
}

/// @return false: the file does not have the text of its entry, and is a new one
Result<bool> LogFiles::reopen(std::uint64_t key, OpenFile& opened) {
    const auto& entry = state_.files.at(key);
    std::optional<LineReader> reader;
    if (entry.has_position() && !entry.is_copy) {
        reader = ANEL_TRY(text_of(opened));
        if (!ANEL_TRY(reader->pass_counted(entry))) {
            state_.files.change(key).is_overwritten = true;
            return false;
        }
    }
    opened.key = key;
    opened.file.created_ns = std::max(opened.file.created_ns, entry.created_ns);
    state_.files.change(key).name = escaped_for_state(opened.name());
    state_.files.change(key).closed = {};
    state_.files.change(key).is_unreadable = false;
    folders_.watch(opened.descriptor.get());
    record_size(opened);
    waiting_.push_back(std::move(opened));
    if (reader) start_reading(key, std::move(*reader));
    return true;
}

void LogFiles::add_entry(OpenFile& opened) {
    // The text of a file that was truncated is newer than its inode.
    const auto is_same = [&](const auto& one) {
        return one.second.is_overwritten && one.second.identity == opened.file.identity;
    };
    opened.was_overwritten = std::ranges::any_of(state_.files.all(), is_same);
    if (opened.was_overwritten) opened.file.created_ns = opened.file.stamp.written_ns;
    opened.key = state_.files.next_key();
    state_.files.change(opened.key) = {.name = escaped_for_state(opened.name()),
                                       .identity = opened.file.identity,
                                       .created_ns = opened.file.created_ns,
                                       .seen_bytes = opened.is_archive ? 0 : opened.text_bytes,
                                       // Until we have read lines in it, we take it for a file that is being shredded.
                                       .is_loss_settled = opened.was_overwritten && opened.file.role == Role::rotated};
    // Of a long queue of old files, none is waited for.
    if (!is_quiet(opened, std::chrono::minutes{1}) || opened.file.role == Role::live)
        folders_.watch(opened.descriptor.get());
}

void LogFiles::forget_oldest() {
    if (state_.files.all().size() <= listed_.size() + gone_files_max || !listing_.errors.empty()) return;
    auto surplus = state_.files.all().size() - listed_.size() - gone_files_max;
    for (auto next = state_.files.all().begin(); next != state_.files.all().end() && surplus > 0;) {
        const auto& [key, entry] = *next++;
        const bool is_settled = entry.finished || entry.is_copy || entry.is_loss_settled;
        if (!is_settled || listed_.contains(key) || find_open(key) || state_.has_batch_of(key)) continue;
        state_.files.erase(std::uint64_t{key});
        --surplus;
    }
}

// --- from one state to another -------------------------------------------------------------------

Result<bool> LogFiles::refresh(OpenFile& open) {
    const auto before = open.file.stamp;
    ANEL_TRY(open.file.stat(open.descriptor.get()));
    if (open.file.stamp.bytes < open.text_bytes) return false;
    if (open.file.stamp == before) return true;
    // A finished file may be used again for more text than it had. That must not count as unsent text of the old one.
    if (open.reader && !open.is_archive && state_.files.at(open.key).finished) {
        ANEL_TRY(open.reader->fill_without_zeros(open.text_bytes));
        if (open.reader->changed()) return false;
    }
    const auto text_before = std::pair{open.text_bytes, open.changed_at};
    ANEL_TRY(measure(open));
    if (open.text_bytes == text_before.first) open.changed_at = text_before.second;
    record_size(open);
    return true;
}

void LogFiles::record_size(const OpenFile& open) {
    const auto& entry = state_.files.at(open.key);
    // The first bytes of an archive may have been taken for text.
    if (open.is_archive && entry.fingerprint.marks.empty()) state_.files.set(open.key, &FileEntry::seen_bytes, 0);
    if (open.is_archive || open.text_bytes <= std::max(entry.seen_bytes, entry.counted.bytes)) return;
    state_.files.change(open.key).seen_bytes = open.text_bytes;
    state_.files.change(open.key).finished = false;
}

OpenFile LogFiles::take_open(std::uint64_t key) {
    if (auto node = reading_.extract(key)) return std::move(node.mapped());
    const auto found = std::ranges::find(waiting_, key, &OpenFile::key);
    auto open = std::move(*found);
    waiting_.erase(found);
    return open;
}

void LogFiles::overwritten(std::uint64_t key) {
    const auto open = take_open(key);
    if (open.reader) overwritten_[key] = open.reader->recent();
    if (overwritten_.size() > overwritten_max) overwritten_.erase(overwritten_.begin());
    state_.files.change(key).is_overwritten = true;
    if (const auto listed = listed_.extract(key)) keys_[listed.mapped()] = 0;
    needs_scan_ = true;
}

void LogFiles::start_reading(std::uint64_t key, LineReader reader) {
    auto open = take_open(key);
    auto& entry = state_.files.change(key);
    count_up_to(reader.position(), entry);
    entry.fingerprint = reader.fingerprint();
    if (entry.started_ns == 0) entry.started_ns = open.file.stamp.written_ns;
    record_size(open);
    entry.is_archive = open.is_archive;
    entry.is_copy = entry.is_loss_settled = false;
    // The newest file is never finished, so that it is missed if retention gets ahead of us.
    const auto& all = state_.files.all();
    const auto is_later = [&](const auto& one) { return !one.second.is_copy && one.second.identity != entry.identity; };
    if (open.file.role == Role::live || std::none_of(all.upper_bound(key), all.end(), is_later)) entry.finished = false;
    reader.limit_to(UINT64_MAX);
    open.reader = std::move(reader);
    open.is_unread = true;
    folders_.watch(open.descriptor.get());
    reading_.emplace(key, std::move(open));
}

void LogFiles::take_over(std::uint64_t key, std::uint64_t twin, LineReader reader) {
    // The two files swap their entries. The twin's file has no use for its new one if it is gone.
    const bool is_there = find_open(twin) != nullptr || find_present(twin) != nullptr;
    auto copy = state_.files.at(twin);
    copy.is_copy = true;
    auto& entry = state_.files.change(twin);
    entry.name = state_.files.at(key).name;
    entry.identity = state_.files.at(key).identity;
    entry.closed = {};
    entry.is_overwritten = entry.may_precede_lost_files = false;
    std::optional<OpenFile> former;
    if (find_open(twin)) former = take_open(twin);
    std::ranges::find(waiting_, key, &OpenFile::key)->key = twin;
    start_reading(twin, std::move(reader));
    if (is_there) state_.files.change(key) = std::move(copy);
    else state_.files.erase(key);
    if (former) {
        former->key = key;
        // Whatever it has beyond the position makes it the longer one again.
        former->compared.reset();
        if (former->reader && former->known_text_bytes() == state_.files.at(key).counted.bytes)
            former->compared = {OpenFile::Compared::copy, former->file.stamp, former->text_bytes, context_.now()};
        former->reader.reset();
        waiting_.insert(waiting_.begin(), std::move(*former));
    }
    index_listing();
    overwritten_.erase(twin);
}

void LogFiles::close(std::uint64_t key) {
    const auto open = take_open(key);
    folders_.unwatch(open.descriptor.get());
    state_.files.change(key).closed = open.file.stamp;
    if (!has_opened_all_ && reading_.size() + waiting_.size() <= open_max_ / 2) needs_scan_ = true;
    // It is compared with the listing until the next scan.
    if (const auto listed = listed_.find(key); listed != listed_.end())
        listing_.files[listed->second].stamp = open.file.stamp;
}

// --- questions -----------------------------------------------------------------------------------

const OpenFile* LogFiles::find_open(std::uint64_t key) const {
    if (const auto found = reading_.find(key); found != reading_.end()) return &found->second;
    const auto found = std::ranges::find(waiting_, key, &OpenFile::key);
    return found == waiting_.end() ? nullptr : &*found;
}

const LogFile* LogFiles::find_listed(std::uint64_t key) const {
    const auto found = listed_.find(key);
    return found == listed_.end() ? nullptr : &listing_.files[found->second];
}

const LogFile* LogFiles::find_present(std::uint64_t key) const {
    const auto* open = find_open(key);
    if (open == nullptr) return find_listed(key);
    return open->is_removed() ? nullptr : &open->file;
}

std::uint64_t LogFiles::key_of(const LogFile& file) const {
    return keys_[static_cast<std::size_t>(&file - listing_.files.data())];
}

Result<LineReader> LogFiles::text_of(const OpenFile& open) const {
    auto reader = ANEL_TRY(LineReader::of_log(open.descriptor.get(), {open.name(), options_.separator()}));
    reader.limit_to(open.text_bytes);
    return reader;
}

Result<std::optional<LineReader>> LogFiles::text_of(std::uint64_t key) const {
    if (const auto* found = find_open(key)) {
        auto reader = ANEL_TRY(text_of(*found));
        // It may have grown since it was last measured. Zeros at its end are text that differs, like any other.
        if (found->text_bytes == found->file.stamp.bytes) reader.limit_to(UINT64_MAX);
        return reader;
    }
    const auto* listed = find_listed(key);
    if (listed == nullptr) return std::nullopt;
    const auto opened = ANEL_TRY(open(*listed));
    if (!opened || opened->file.stamp != state_.files.at(key).closed)
        return failure(ErrorCode::io_failed, listed->path.string() + " has changed");
    return ANEL_TRY(text_of(*opened));
}

const RecentText& LogFiles::recent_text_of(std::uint64_t key) const {
    static const RecentText none;
    if (const auto found = reading_.find(key); found != reading_.end()) return found->second.reader->recent();
    const auto found = overwritten_.find(key);
    return found == overwritten_.end() ? none : found->second;
}

bool LogFiles::has_writer_left(const OpenFile& open) const {
    const auto& all = state_.files.all();
    const bool is_closed_for_good = open.is_archive || open.is_removed();
    return open.file.role != Role::live && std::any_of(all.upper_bound(open.key), all.end(), [&](const auto& one) {
               const auto& later = one.second;
               return !later.is_copy && later.started_ns != 0 &&
                      (is_closed_for_good || later.started_ns >= open.file.stamp.written_ns);
           });
}

/// By our own clock, or by the time of the file, which another machine may have set.
bool LogFiles::is_quiet(const OpenFile& open, std::chrono::milliseconds time) const {
    const std::chrono::nanoseconds written{open.file.stamp.written_ns};
    const bool may_be_mapped = open.text_bytes < open.file.stamp.bytes;
    return context_.now() - open.changed_at >= time ||
           (!may_be_mapped && context_.wall().time_since_epoch() - written >= time);
}

// --- errors --------------------------------------------------------------------------------------

void LogFiles::set_error(const ErrorSource& source, Error error) {
    errors_.try_emplace(source, LastingError{{}, context_.now()}).first->second.error = std::move(error);
}

void LogFiles::report_errors() {
    for (auto& [source, one] : errors_) {
        if (context_.now() - one.since >= scan_interval && !std::exchange(one.is_reported, true))
            context_.say(one.error.message() + "; trying again");
    }
}

std::optional<Error> LogFiles::any_error() const {
    return errors_.empty() ? std::nullopt : std::optional{errors_.begin()->second.error};
}

}  // namespace anel::command
