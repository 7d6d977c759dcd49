#include "ring/command/send/log_folder.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <tuple>

#include "client/target_of_links.hpp"

namespace anel::command {
namespace {

/// A number or a date, with the sign that parts it from the name.
bool is_stamp(std::string_view text) {
    return text.size() >= 2 && text.find_first_of(".-_") == 0 && text.find_first_of("0123456789") == 1 &&
           text.find_first_not_of("0123456789.-_:TZ") == text.npos;
}

Kinship kinship_of(std::string_view name, std::string_view live) {
    if (name == live) return Kinship::live;
    if (name.find(".state", live.size()) != name.npos) return Kinship::none;  // the sender's own files
    if (name.starts_with(live)) return is_stamp(name.substr(live.size())) ? Kinship::rotated : Kinship::similar;
    const auto dot = live.rfind('.');
    if (dot == live.npos || !name.starts_with(live.substr(0, dot))) return Kinship::none;
    const auto extension = name.rfind(live.substr(dot));
    if (extension == name.npos || extension < dot || !is_stamp(name.substr(dot, extension - dot))) return Kinship::none;
    return name.ends_with(live.substr(dot)) ? Kinship::rotated : Kinship::similar;
}

/// Elsewhere inotify may miss what other machines write, and says nothing of it.
bool is_on_this_machine(const std::filesystem::path& folder) {
    constexpr std::uint32_t zfs_magic = 0x2fc12fc1;
    constexpr std::array<std::uint32_t, 7> local{EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,  BTRFS_SUPER_MAGIC,
                                                 TMPFS_MAGIC,      F2FS_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC,
                                                 zfs_magic};
    struct statfs found {};
    return ::statfs(folder.c_str(), &found) == 0 &&
           std::ranges::count(local, static_cast<std::uint32_t>(found.f_type)) > 0;
}

std::filesystem::path folder_of_log(const std::filesystem::path& path) {
    return path.has_parent_path() ? path.parent_path() : ".";
}

std::uint64_t nanoseconds_of(const statx_timestamp& time) {
    return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000U + time.tv_nsec;
}

LogFile log_file_of(const struct statx& status) {
    const auto created_ns = (status.stx_mask & STATX_BTIME) != 0 ? nanoseconds_of(status.stx_btime) : 0;
    return {{}, Kinship::none, {status.stx_ino, created_ns}, nanoseconds_of(status.stx_mtime), status.stx_size};
}

/// The digits of the log's own name do not count: Docker's have dozens.
bool has_date(std::string_view name, std::string_view live) {
    constexpr std::ptrdiff_t digits_of_a_month = 6;
    const auto is_digit = [](char sign) { return sign >= '0' && sign <= '9'; };
    return std::ranges::count_if(name, is_digit) - std::ranges::count_if(live, is_digit) >= digits_of_a_month;
}

bool has_same_names(const std::vector<LogFile>& one, const std::vector<LogFile>& other) {
    const auto names = [](const std::vector<LogFile>& files) {
        std::vector<std::pair<std::string, std::uint64_t>> all;
        for (const auto& file : files) {
            if (file.kinship != Kinship::none) all.emplace_back(file.name, file.identity.inode);
        }
        std::ranges::sort(all);
        return all;
    };
    return names(one) == names(other);
}

}  // namespace

void sort_by_age(std::vector<LogFile>& files, std::string_view live) {
    const auto age = [&](const LogFile& file) {
        return std::tuple{file.kinship == Kinship::live, file.identity.created_ns, file.written_ns,
                          has_date(file.name, live)};
    };
    std::ranges::sort(files, [&](const LogFile& one, const LogFile& other) {
        if (age(one) != age(other)) return age(one) < age(other);
        const int order = ::strverscmp(one.name.c_str(), other.name.c_str());  // 9 before 10
        return has_date(one.name, live) ? order < 0 : order > 0;
    });
}

Result<FileIdentity> mark_of(int file, std::string_view what) {
    struct statx status {};
    if (::statx(file, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &status) == 0)
        return log_file_of(status).mark();
    return io_failure(fmt::format("stat {}", what), errno);
}

const LogFile* LogListing::find(const FileIdentity& identity) const {
    const auto found =
        std::ranges::find_if(files, [&](const LogFile& one) { return same_file(one.identity, identity); });
    return found == files.end() ? nullptr : &*found;
}

void LogFolder::watch_folders(const std::filesystem::path& target) {
    constexpr std::uint32_t events = IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_MOVE_SELF;
    live_name_ = target.filename().string();
    // The path leads elsewhere when a folder on it is renamed, or a link such as `current` is replaced.
    for (auto above = path_.parent_path(); above.has_relative_path(); above = above.parent_path())
        watch_.add(above, IN_MOVE_SELF | IN_DELETE_SELF | IN_DONT_FOLLOW | IN_MASK_ADD);
    is_told_ = !lacks_watch_ && is_on_this_machine(folder_of_log(target)) &&
               watch_.add(folder_of_log(target), events) && watch_.add(folder_of_log(path_), events);
}

void LogFolder::watch(int file) {
    if (watch_.add(fmt::format("/proc/self/fd/{}", file), IN_MODIFY)) return;
    lacks_watch_ = true;
    is_told_ = false;
}

/// @return whether any of them was about the log.
bool LogFolder::read_events() {
    bool any = false;
    std::array<char, 4096> bytes{};
    for (ssize_t got = 0; (got = ::read(watch_.descriptor(), bytes.data(), bytes.size())) > 0;) {
        inotify_event event;
        for (std::size_t at = 0; at < static_cast<std::size_t>(got); at += sizeof event + event.len) {
            std::memcpy(&event, bytes.data() + at, sizeof event);
            const std::string_view name = event.len == 0 ? "" : bytes.data() + at + sizeof event;
            const bool is_live = name == live_name_ || name == path_.filename().native();
            if (!name.empty() && !is_live && kinship_of(name, live_name_) == Kinship::none) continue;
            any = true;
            if (event.mask != IN_MODIFY) names_changed_ = true;
            if ((event.mask & IN_Q_OVERFLOW) != 0) begun_.reset();
            if (begun_ && is_live && (event.mask & (IN_CREATE | IN_MOVED_TO)) != 0) ++*begun_;
        }
    }
    return any;
}

bool LogFolder::wait(std::chrono::milliseconds most) {
    pollfd events{watch_.descriptor(), POLLIN, 0};
    return (::poll(&events, 1, static_cast<int>(most.count())) > 0 && read_events()) || names_changed();
}

Result<std::vector<LogFile>> LogFolder::list_once(const std::function<bool(const LogFile&)>& wanted) {
    const auto target = client::target_of_links(path_);
    watch_folders(target);
    const auto where = folder_of_log(target);
    std::vector<LogFile> files;
    const Descriptor folder{::open(where.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!folder.valid() && errno == ENOENT) return files;
    if (!folder.valid()) return io_failure("list " + where.string(), errno);
    auto names = ANEL_TRY(list_names(folder.get(), where.string()));
    for (auto& name : names) {
        struct statx status {};
        if (::statx(folder.get(), name.c_str(), AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &status) != 0) {
            if (errno == ENOENT || kinship_of(name, live_name_) == Kinship::none) continue;
            return io_failure("stat " + (where / name).string(), errno);
        }
        if (!S_ISREG(status.stx_mode)) continue;
        auto one = log_file_of(status);
        one.kinship = kinship_of(name, live_name_);
        one.name = std::move(name);
        if (wanted(one)) {
            one.file = Descriptor{::openat(folder.get(), one.name.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
            if (!one.file.valid() && errno == ENOENT) continue;
            if (!one.file.valid()) return io_failure("read " + (where / one.name).string(), errno);
            one.identity = ANEL_TRY(identity_of(one.file.get(), one.name));
        }
        files.push_back(std::move(one));
    }
    return files;
}

/// A file that is renamed during a listing may be missing from it. So it lists until nothing has changed in between.
Result<LogListing> LogFolder::list(const std::function<bool(const LogFile&)>& wanted) {
    read_events();
    auto before = ANEL_TRY(list_once([](const LogFile&) { return false; }));
    while (true) {
        names_changed_ = false;
        auto files = list_once(wanted);
        if (!files) {
            names_changed_ = true;
            return forward_error(files);
        }
        read_events();
        if (!names_changed_ && has_same_names(before, *files)) {
            sort_by_age(*files, live_name_);
            // The log may come back in a new folder: the kernel does not report the end of one that has an open file.
            names_changed_ = files->empty() || files->back().kinship != Kinship::live;
            const auto told = is_told_ ? std::optional<std::uint64_t>{0} : std::nullopt;
            return LogListing{live_name_, std::move(*files), std::exchange(begun_, told)};
        }
        for (auto& file : *files) file.file = {};
        before = std::move(*files);
    }
}

}  // namespace anel::command
