#include "programs/anel/send/follow/log_folder.hpp"

#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <format>
#include <system_error>
#include <tuple>

#include "common/files/users/path_walk.hpp"
#include "programs/anel/send/follow/log_names.hpp"

namespace anel::command {
namespace {

/// Follows symbolic links, even if their target does not exist yet.
[[nodiscard]] std::filesystem::path target_of_links(std::filesystem::path path) {
    constexpr int links_max = 40;  // as in Linux
    std::error_code no_link;
    for (int links = 0; links < links_max && !no_link; ++links) {
        const auto target = std::filesystem::read_symlink(path, no_link);
        if (!no_link) path = path.parent_path() / target;
    }
    return path;
}

std::uint64_t nanoseconds_of(const statx_timestamp& time) {
    return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000U + time.tv_nsec;
}

/// Only these errors prove that a path does not exist.
bool means_absent(int error_number) { return error_number == ENOENT || error_number == ENOTDIR; }

bool is_link(const Folder& folder, const std::string& name) {
    return S_ISLNK(folder.find(name, AT_SYMLINK_NOFOLLOW).value_or(FileStatus{}).mode);
}

}  // namespace

Result<File> open_source_file(const std::filesystem::path& path, int flags, const std::filesystem::path& link) {
    PathWalk walk{link.empty() ? path : link};
    if (!link.empty()) walk.go_to_sibling(path.filename());
    if (walk.error() == ENOENT) return File{};
    if (walk.error() != 0) return io_failure("read " + path.string(), walk.error());
    if (!walk.may_link_owners_read()) {
        const auto way = link.empty() ? "" : std::format(" (through {})", link.string());
        return failure(
            ErrorCode::io_failed,
            std::format(
                "{} is skipped: uid {} owns a symbolic link in its path{} but has no permission to read the file",
                path.string(), walk.link_owners().front().uid, way),
            "remove the link, or make root its owner with chown -h");
    }
    return walk.open(path, flags);
}

Result<bool> LogFile::stat(const File& opened) {
    struct statx status{};
    const bool is_open = opened.valid();
    if (::statx(is_open ? opened.fd() : AT_FDCWD, is_open ? "" : path.c_str(), AT_EMPTY_PATH,
                STATX_BASIC_STATS | STATX_BTIME, &status) != 0) {
        if (means_absent(errno)) return false;
        return io_failure("read " + path.string(), errno);
    }
    stamp = {status.stx_size, nanoseconds_of(status.stx_mtime)};
    link_count = status.stx_nlink;
    device = makedev(status.stx_dev_major, status.stx_dev_minor);
    const bool knows_creation = (status.stx_mask & STATX_BTIME) != 0;
    if (created_ns == 0) created_ns = knows_creation ? nanoseconds_of(status.stx_btime) : stamp.written_ns;
    // Inode numbers are reused, so combine them with the birth time. Use the device number only if there is no birth
    // time, because the identity is saved in the state file and device numbers can change on reboot.
    identity = {status.stx_ino, knows_creation ? nanoseconds_of(status.stx_btime) : device};
    return S_ISREG(status.stx_mode);
}

bool is_older(const LogFile& one, const LogFile& other) {
    const auto age = [](const LogFile& file) {
        return std::tuple{file.role == Role::live, file.stamp.written_ns, file.created_ns};
    };
    return age(one) != age(other) ? age(one) < age(other) : has_older_name(one.path, other.path);
}

void LogListing::add_error(const std::filesystem::path& folder, int error_number) {
    if (error_number == 0 || means_absent(error_number)) return;
    const auto where = folder.empty() ? "." : folder.string();
    errors.emplace(where, io_failure("list " + where, error_number).error());
}

bool LogListing::may_hide(std::filesystem::path path) const {
    if (errors.empty()) return false;
    for (; path.has_relative_path(); path = path.parent_path()) {
        if (errors.contains(path)) return true;
    }
    return errors.contains(path.empty() ? "." : path);
}

std::pair<Role, std::string> LogFolders::Rule::role_of(const std::string& file) const {
    if (!is_pattern) {
        if (file == name) return {Role::live, name};
        if (is_rotation_of(file, name)) return {Role::rotated, name};
        return {looks_related(file, name) ? Role::related : Role::other, name};
    }
    const auto matches = [&](const std::string& one) { return ::fnmatch(name.c_str(), one.c_str(), FNM_PERIOD) == 0; };
    if (matches(file)) return {Role::matched, ""};
    // For example, `error.log.1` is related if the pattern matches `error.log`.
    if (auto log = log_name_of(file); is_rotation_of(file, log) && matches(log)) return {Role::related, std::move(log)};
    return {Role::other, ""};
}

/// Returns the subfolders that match `pattern`. `**` does not follow symbolic links, because they may form a loop.
std::vector<std::filesystem::path> LogFolders::subfolders(const std::filesystem::path& folder,
                                                          const std::string& pattern, LogListing& listing) {
    const auto where = folder.empty() ? "." : folder;
    watch_.add(where, IN_CREATE | IN_MOVED_TO | IN_MASK_ADD);
    std::vector<std::filesystem::path> found;
    std::error_code error;
    for (std::filesystem::directory_iterator next{where, error}, end; next != end; next.increment(error)) {
        const auto name = next->path().filename();
        if (::fnmatch(pattern.c_str(), name.c_str(), FNM_PERIOD) != 0) continue;
        std::error_code type_error;
        if (pattern == "**" && next->is_symlink(type_error)) continue;
        if (!type_error && next->is_directory(type_error)) found.push_back(folder / name);
        listing.add_error(folder / name, type_error.value());
    }
    listing.add_error(folder, error.value());
    return found;
}

std::vector<std::filesystem::path> LogFolders::matching_folders(const std::filesystem::path& pattern,
                                                                LogListing& listing) {
    std::error_code error;
    if (!is_pattern(pattern.native()) || is_directory(pattern, error)) return {pattern};
    // If the only wildcards are brackets, the path may be the literal name of a folder.
    if (pattern.native().find_first_of("*?") == std::string::npos) listing.add_error(pattern, error.value());
    auto above = matching_folders(pattern.parent_path(), listing);
    const auto name = pattern.filename().string();
    std::vector<std::filesystem::path> found;
    for (std::size_t index = 0; index < above.size(); ++index) {
        const auto below =
            is_pattern(name) ? subfolders(above[index], name, listing) : std::vector{above[index] / name};
        std::ranges::copy(below, std::back_inserter(name == "**" ? above : found));
    }
    return name == "**" ? above : found;
}

void LogFolders::find_folders(LogListing& listing) {
    folders_.clear();
    // If the log is a symbolic link, its rotated files appear next to the link's target.
    const auto add_target = [&](const std::filesystem::path& link) {
        const auto target = target_of_links(link);
        if (target != link) folders_[target.parent_path()].push_back({target.filename().string(), false, link});
    };
    for (std::filesystem::path given : names_) {
        if (given.filename() == "**") given /= "*";
        const auto name = given.filename().string();
        for (const auto& folder : matching_folders(given.parent_path(), listing)) {
            // A name such as `app[1].log` may be either a literal file name or a pattern, so try both.
            if (name.find_first_of("*?") == name.npos) {
                folders_[folder].push_back({name});
                add_target(folder / name);
            }
            if (!is_pattern(name)) continue;
            const Rule rule{name, true};
            folders_[folder].push_back(rule);
            std::error_code error;
            for (std::filesystem::directory_iterator next{folder.empty() ? "." : folder, error}, end; next != end;
                 next.increment(error)) {
                const auto file = next->path().filename();
                if (next->is_symlink(error) && rule.role_of(file).first == Role::matched) add_target(folder / file);
            }
            listing.add_error(folder, error.value());
        }
    }
}

void LogFolders::watch_folders() {
    constexpr auto events = IN_CREATE | IN_DELETE | IN_MOVE | IN_MOVE_SELF | IN_ATTRIB | IN_ONLYDIR;
    watched_.clear();
    for (const auto& [folder, rules] : folders_) {
        // If several paths lead to the same folder, inotify returns the same watch, so merge their rules.
        const int watch = ::inotify_add_watch(watch_.descriptor(), folder.empty() ? "." : folder.c_str(), events);
        if (watch < 0) continue;
        auto& known = watched_.try_emplace(watch, WatchedFolder{folder}).first->second.rules;
        known.insert(known.end(), rules.begin(), rules.end());
    }
}

bool LogFolders::is_state_file(const std::filesystem::path& path) const {
    const auto state = state_file_.filename().native();
    const auto name = path.filename().native();
    if (state.empty() || (name != state && name != state + ".lock")) return false;
    std::error_code ignored;
    return equivalent(absolute(state_file_, ignored).parent_path(), absolute(path, ignored).parent_path(), ignored);
}

void LogFolders::list_folder(const std::filesystem::path& folder, const std::vector<Rule>& rules, Role least,
                             LogListing& listing) {
    const auto where = folder.empty() ? "." : folder.string();
    const auto found = File::open_input(where, O_DIRECTORY);
    if (!found) return listing.add_error(folder, found.error().error_number);
    const Folder opened{*found};
    const auto names = opened.names();
    if (!names) listing.errors.emplace(where, names.error());
    const bool has_links = !PathWalk{where}.link_owners().empty();
    for (const auto& name : names.value_or(std::vector<std::string>{})) {
        LogFile file{folder / name};
        if (is_state_file(file.path)) continue;
        // Omit symbolic links that we are not allowed to follow. Each file is listed under only one name, so such a
        // link could otherwise displace a name through which we can read the file.
        Result<File> allowed;
        for (const auto& rule : rules) {
            auto match = rule.role_of(name);
            if (match.first <= file.role) continue;
            if (match.first >= Role::rotated && (has_links || !rule.link.empty() || is_link(opened, name))) {
                allowed = open_source_file(file.path, O_PATH, rule.link);
                if (!allowed) continue;
            }
            std::tie(file.role, file.log) = std::move(match);
            file.link = rule.link;
        }
        if (!allowed && !file.is_of_log()) listing.errors.emplace(file.path, allowed.error());
        if (file.role < least) continue;
        const auto is_regular = file.stat();
        if (!is_regular && file.is_of_log()) listing.errors.emplace(file.path, is_regular.error());
        if (is_regular.value_or(false)) listing.files.push_back(std::move(file));
    }
}

LogListing LogFolders::list(Role least) {
    // A listing can miss a file that is being renamed or compressed, so retry if inotify reports such a change.
    constexpr int tries_max = 5;
    LogListing listing;
    read_events();
    for (int tries = 0; tries == 0 || (lost_a_name_ && tries < tries_max); ++tries) {
        names_changed_ = lost_a_name_ = false;
        listing = {};
        find_folders(listing);
        watch_folders();
        for (const auto& [folder, rules] : folders_) list_folder(folder, rules, least, listing);
        read_events();
    }
    // Prefer a file's real name to the name of a link, because its archive will be named after the real one.
    std::ranges::sort(listing.files, std::greater{},
                      [](const LogFile& file) { return std::tuple{file.id(), file.role, !file.link.empty()}; });
    for (const auto& file : listing.files) unlisted_.erase(file.path);
    listing.files.erase(std::ranges::unique(listing.files, {}, &LogFile::id).begin(), listing.files.end());
    listing.folders = folders_.size();
    listing.missed = take_missed();
    return listing;
}

std::vector<std::filesystem::path> LogFolders::take_missed() {
    for (const auto& [cookie, path] : std::exchange(moving_, {})) missed_.push_back(path);
    // Some writers recreate a link to their current file on every rotation. Replacing that link loses nothing.
    std::erase_if(missed_, [](const std::filesystem::path& path) {
        struct stat status{};
        return ::lstat(path.c_str(), &status) == 0 && (!S_ISREG(status.st_mode) || status.st_nlink > 1);
    });
    return std::exchange(missed_, {});
}

int LogFolders::watch(const File& file) {
    return ::inotify_add_watch(watch_.descriptor(), file.stable_path().c_str(), IN_MODIFY | IN_ATTRIB);
}

void LogFolders::unwatch(int watch) { ::inotify_rm_watch(watch_.descriptor(), watch); }

void LogFolders::read_events() {
    std::array<char, 4096> bytes{};
    for (ssize_t got = 0; (got = ::read(watch_.descriptor(), bytes.data(), bytes.size())) > 0;) {
        inotify_event event;
        for (std::size_t at = 0; at < static_cast<std::size_t>(got); at += sizeof event + event.len) {
            std::memcpy(&event, bytes.data() + at, sizeof event);
            if ((event.mask & (IN_MOVE_SELF | IN_Q_OVERFLOW | IN_ISDIR)) != 0) names_changed_ = true;
            else if (event.len == 0) written_.insert(event.wd);
            else if (watched_.contains(event.wd)) note_name(event, bytes.data() + at + sizeof event);
        }
    }
}

/// Handles an inotify event for a file name. New files are tracked across renames, so that we notice if one is deleted
/// before it appears in any listing.
void LogFolders::note_name(const inotify_event& event, const std::string& name) {
    const auto has = [&](std::uint32_t events) { return (event.mask & events) != 0; };
    const auto& [folder, rules] = watched_.at(event.wd);
    const auto path = folder / name;
    auto role = Role::other;
    for (const auto& rule : rules) role = std::max(role, rule.role_of(name).first);
    const bool is_of_log = role >= Role::rotated;
    if (is_state_file(path)) {
        moving_.erase(event.cookie);  // the state file is replaced by renaming a temporary file
        return;
    }
    if (is_of_log) names_changed_ = true;
    if (has(IN_MOVE | IN_DELETE)) {
        if (is_of_log) lost_a_name_ = true;
        if (const auto gone = unlisted_.extract(path)) {
            if (has(IN_MOVED_FROM)) moving_[event.cookie] = path;
            else missed_.push_back(path);
        }
    }
    if (is_of_log && has(IN_MOVED_FROM)) rotation_cookie_ = event.cookie;
    const bool may_be_new = role == Role::live || (role == Role::matched && event.cookie != rotation_cookie_);
    if (is_of_log && (has(IN_CREATE) || (has(IN_MOVED_TO) && (moving_.erase(event.cookie) > 0 || may_be_new))))
        unlisted_.insert(path);
}

std::set<int> LogFolders::wait(std::chrono::milliseconds most) {
    pollfd events{watch_.descriptor(), POLLIN, 0};
    if (::poll(&events, 1, written_.empty() ? static_cast<int>(most.count()) : 0) > 0) read_events();
    return std::exchange(written_, {});
}

}  // namespace anel::command
