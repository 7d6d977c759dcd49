#include "ring/tools/send/follow/log_folder.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <glob.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <tuple>

#include "client/src/target_of_links.hpp"
#include "ring/os/path_walk.hpp"
#include "ring/tools/send/follow/log_names.hpp"

namespace anel::command {
namespace {

std::uint64_t nanoseconds_of(const statx_timestamp& time) {
    return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000U + time.tv_nsec;
}

std::vector<std::filesystem::path> matching_folders(const std::filesystem::path& pattern) {
    if (std::error_code ignored; !is_pattern(pattern.native()) || is_directory(pattern, ignored)) return {pattern};
    glob_t found{};
    std::vector<std::filesystem::path> folders;
    if (::glob(pattern.c_str(), GLOB_ONLYDIR, nullptr, &found) == 0)
        folders.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    ::globfree(&found);
    return folders;
}

bool is_link(int folder, const std::string& name) {
    struct stat status{};
    return ::fstatat(folder, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(status.st_mode);
}

std::string path_of_descriptor(int file) { return fmt::format("/proc/self/fd/{}", file); }

}  // namespace

Result<Descriptor> open_source_file(const std::filesystem::path& path, int flags, const std::filesystem::path& link) {
    PathWalk walk{link.empty() ? path : link};
    if (!link.empty()) walk.go_to_sibling(path.filename());
    if (walk.error() == ENOENT) return Descriptor{};
    if (walk.error() != 0) return io_failure("read " + path.string(), walk.error());
    if (!walk.may_link_owners_read()) {
        const auto way = link.empty() ? "" : fmt::format(" (through {})", link.string());
        return failure(ErrorCode::io_failed,
                       fmt::format("{} is not sent: uid {} has made a link on the way to it{}, and may not read it",
                                   path.string(), walk.link_owners().front().uid, way),
                       "remove the link, or give it to root with chown -h");
    }
    Descriptor file{::open(path_of_descriptor(walk.file()).c_str(), flags | O_CLOEXEC)};
    if (!file.valid()) return io_failure("read " + path.string(), errno);
    return file;
}

Result<bool> LogFile::stat(int descriptor) {
    struct statx status{};
    const bool is_open = descriptor >= 0;
    if (::statx(is_open ? descriptor : AT_FDCWD, is_open ? "" : path.c_str(), AT_EMPTY_PATH,
                STATX_BASIC_STATS | STATX_BTIME, &status) != 0) {
        if (errno == ENOENT || errno == ENOTDIR) return false;
        return io_failure("read " + path.string(), errno);
    }
    stamp = {status.stx_size, nanoseconds_of(status.stx_mtime)};
    names = status.stx_nlink;
    const bool knows_creation = (status.stx_mask & STATX_BTIME) != 0;
    if (created_ns == 0) created_ns = knows_creation ? nanoseconds_of(status.stx_btime) : stamp.written_ns;
    // An inode's number comes again, here and on other devices. The number of a device may change with each boot, so it
    // is only the second choice.
    identity = {status.stx_ino, knows_creation ? nanoseconds_of(status.stx_btime)
                                               : makedev(status.stx_dev_major, status.stx_dev_minor)};
    return S_ISREG(status.stx_mode);
}

bool is_older(const LogFile& one, const LogFile& other) {
    const auto age = [](const LogFile& file) {
        return std::tuple{file.role == Role::live, file.stamp.written_ns, file.created_ns};
    };
    return age(one) != age(other) ? age(one) < age(other) : has_older_name(one.path, other.path);
}

std::pair<Role, std::string> LogFolders::Rule::role_of(const std::string& file) const {
    if (!is_pattern) {
        if (file == name) return {Role::live, name};
        if (is_rotation_of(file, name)) return {Role::rotated, name};
        return {looks_related(file, name) ? Role::related : Role::other, name};
    }
    const auto matches = [&](const std::string& one) { return ::fnmatch(name.c_str(), one.c_str(), FNM_PERIOD) == 0; };
    if (matches(file)) return {Role::matched, ""};
    // `error.log.1` beside a pattern that matches `error.log`.
    for (auto end = file.find_first_of(".-_", 1); end != file.npos; end = file.find_first_of(".-_", end + 1)) {
        if (auto log = file.substr(0, end); is_rotation_of(file, log) && matches(log))
            return {Role::related, std::move(log)};
    }
    return {Role::other, ""};
}

void LogFolders::find_folders() {
    folders_.clear();
    // A log behind a link is rotated where it really is.
    const auto add_target = [&](const std::filesystem::path& link) {
        const auto target = client::target_of_links(link);
        if (target != link) folders_[target.parent_path()].push_back({target.filename().string(), false, link});
    };
    for (const std::filesystem::path given : names_) {
        const auto name = given.filename().string();
        for (const auto& folder : matching_folders(given.parent_path())) {
            // Brackets may just be a part of the name.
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
        }
    }
}

void LogFolders::list_folder(const std::filesystem::path& folder, const std::vector<Rule>& rules, Role least,
                             LogListing& listing) {
    const auto where = folder.empty() ? "." : folder.string();
    watch_.add(where, IN_CREATE | IN_DELETE | IN_MOVE | IN_MOVE_SELF | IN_ATTRIB);
    const Descriptor opened{::open(where.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!opened.valid() && (errno == ENOENT || errno == ENOTDIR)) return;
    const auto names = opened.valid() ? list_names(opened.get(), where) : io_failure("list " + where, errno);
    if (!names) listing.errors.emplace(where, names.error());
    std::error_code ignored;
    const auto state = state_file_.filename().string();
    const bool has_state = !state.empty() && equivalent(absolute(state_file_, ignored).parent_path(), where, ignored);
    const bool has_links = !PathWalk{where}.link_owners().empty();
    for (const auto& name : names.value_or(std::vector<std::string>{})) {
        if (has_state && (name == state || name == state + ".lock")) continue;
        LogFile file{folder / name};
        // A file that is refused stays out of the listing. Otherwise a link could hide a file that is named directly, too.
        Result<Descriptor> allowed;
        for (const auto& rule : rules) {
            auto found = rule.role_of(name);
            if (found.first <= file.role) continue;
            if (found.first >= Role::rotated && (has_links || !rule.link.empty() || is_link(opened.get(), name))) {
                allowed = open_source_file(file.path, O_PATH, rule.link);
                if (!allowed) continue;
            }
            std::tie(file.role, file.log) = std::move(found);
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
    // A file that is renamed or compressed during a listing may be missing from it. So we list again if the kernel tells of that.
    constexpr int tries_max = 5;
    LogListing listing;
    read_events();
    for (int tries = 0; tries == 0 || (lost_a_name_ && tries < tries_max); ++tries) {
        names_changed_ = lost_a_name_ = false;
        listing = {};
        find_folders();
        for (const auto& [folder, rules] : folders_) list_folder(folder, rules, least, listing);
        read_events();
    }
    const auto by_identity = [](const LogFile& file) {
        return std::pair{file.identity.inode, file.identity.created_ns};
    };
    std::ranges::sort(listing.files, std::greater{},
                      [&](const LogFile& file) { return std::pair{by_identity(file), file.role}; });
    listing.files.erase(std::ranges::unique(listing.files, {}, by_identity).begin(), listing.files.end());
    listing.created = std::exchange(created_, 0);
    return listing;
}

void LogFolders::watch(int file) { watch_.add(path_of_descriptor(file), IN_MODIFY); }

/// A user may have only some thousand watches. Adding one again is the way to learn its number.
void LogFolders::unwatch(int file) {
    ::inotify_rm_watch(watch_.descriptor(),
                       ::inotify_add_watch(watch_.descriptor(), path_of_descriptor(file).c_str(), IN_MODIFY));
}

void LogFolders::read_events() {
    std::array<char, 4096> bytes{};
    for (ssize_t got = 0; (got = ::read(watch_.descriptor(), bytes.data(), bytes.size())) > 0;) {
        inotify_event event;
        for (std::size_t at = 0; at < static_cast<std::size_t>(got); at += sizeof event + event.len) {
            std::memcpy(&event, bytes.data() + at, sizeof event);
            if ((event.mask & (IN_MOVE_SELF | IN_Q_OVERFLOW)) != 0) names_changed_ = true;
            if ((event.mask & IN_MODIFY) != 0) has_changed_ = true;
            if (event.len == 0) continue;
            const std::string name = bytes.data() + at + sizeof event;
            auto role = Role::other;
            for (const auto& folder : folders_) {
                for (const auto& rule : folder.second) role = std::max(role, rule.role_of(name).first);
            }
            if (role < Role::rotated) continue;
            names_changed_ = true;
            if ((event.mask & (IN_MOVE | IN_DELETE)) != 0) lost_a_name_ = true;
            if ((event.mask & IN_CREATE) != 0 || ((event.mask & IN_MOVED_TO) != 0 && role == Role::live)) ++created_;
        }
    }
}

void LogFolders::wait(std::chrono::milliseconds most) {
    pollfd events{watch_.descriptor(), POLLIN, 0};
    if (::poll(&events, 1, has_changed_ ? 0 : static_cast<int>(most.count())) > 0) read_events();
}

}  // namespace anel::command
