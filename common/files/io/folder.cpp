#include "common/files/io/folder.hpp"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <format>

#include "common/files/io/fail_points.hpp"
#include "common/files/io/mount_root.hpp"
#include "common/files/io/system_calls.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

Result<Folder> open_as(User user, const std::filesystem::path& path, int flags) {
    const PermissionScope scope{user};
    Descriptor opened{open_at(AT_FDCWD, path.c_str(), flags | O_DIRECTORY | O_CLOEXEC)};
    if (const int error = errno; !opened.valid()) return io_failure("open " + path.string(), error);
    return Folder{std::move(opened), path, user};
}

}  // namespace

Result<Folder> Folder::open(const std::filesystem::path& path, int flags) {
    return open_as(user_for(path), path, flags);
}

Result<Folder> Folder::open_as_caller(const std::filesystem::path& path) {
    return open_as(User::caller, path, O_RDONLY);
}

Result<Folder> Folder::open_parent_of(const std::filesystem::path& file) {
    auto folder = open_as_caller(file.has_parent_path() ? file.parent_path() : ".");
    return folder ? folder : io_failure("write " + file.string(), folder.error().error_number);
}

Result<Folder> Folder::create(const std::filesystem::path& path, mode_t mode) {
    const PermissionScope scope{user_for(path)};
    const int error = mkdir_guarded(path, mode) == 0 ? 0 : errno;
    auto folder = open(path);
    if (error == 0 && folder) ANEL_TRY(folder->open_folder("..").and_then(&Folder::sync));
    return folder || error == 0 || error == EEXIST ? folder : io_failure("create " + path.string(), error);
}

Result<Folder> Folder::create_all(const std::filesystem::path& path) {
    if (const auto parent = path.parent_path(); parent.has_relative_path() && !find_file(parent))
        ANEL_TRY(create_all(parent));
    return create(path);
}

std::string Folder::path_of(const std::string& name) const {
    if (name == ".") return path();
    if (path() == ".") return name;
    return path() + (path().ends_with('/') ? "" : "/") + name;
}

std::unexpected<Error> Folder::entry_failure(std::string_view verb, const std::string& name, int error) const {
    auto failed = io_failure(std::format("{} {}", verb, path_of(name)), is_missing() ? ENOENT : error);
    // The system says "No space left on device", which is confusing, because df shows free space.
    if (error == ENOSPC && volume().value_or(VolumeStatus{}).lacks_inodes())
        failed.error().cause = std::format("cannot {} {}: no inodes are left (df -i)", verb, path_of(name));
    return failed;
}

std::unexpected<Error> Folder::denied(const std::string& name) const {
    auto failed = entry_failure("open", name, EACCES);
    struct stat parent{};
    struct stat file{};
    if (::fstat(fd(), &parent) != 0 || ::fstatat(fd(), name.c_str(), &file, AT_SYMLINK_NOFOLLOW) != 0 ||
        file.st_uid == ::geteuid()) {
        return failed;
    }
    failed.error().hint = parent.st_uid == ::geteuid() && file.st_uid == 0
                              ? std::format("root owns it; if you put it there, run chown -R {}:{} {}", parent.st_uid,
                                            parent.st_gid, path_of(name))
                              : std::format("run this as its owner (uid {}), or as a member of its group (gid {})",
                                            file.st_uid, file.st_gid);
    return failed;
}

Result<Descriptor> Folder::open_entry(const std::string& name, int flags, mode_t mode) const {
    const bool creates = (flags & O_CREAT) != 0;
    if (is_missing() && !creates) return Descriptor{};
    const PermissionScope scope{user()};
    Descriptor opened{open_at(fd(), name.c_str(), flags | O_CLOEXEC, mode)};
    if (opened.valid() || (errno == ENOENT && !creates)) return opened;
    if (creates) return entry_failure("create", name, errno);
    return errno == EACCES ? denied(name) : entry_failure("open", name, errno);
}

Result<File> Folder::open_file(const std::string& name, int flags, mode_t mode) const {
    auto opened = ANEL_TRY(open_entry(name, flags, mode));
    return File{std::move(opened), path_of(name), user()};
}

Result<Folder> Folder::open_folder(const std::string& name, int flags) const {
    auto opened = ANEL_TRY(open_entry(name, flags | O_DIRECTORY, 0));
    return Folder{std::move(opened), path_of(name), user()};
}

Result<File> Folder::open_or_create(const std::string& name, mode_t mode) const {
    if (auto file = open_file(name, O_RDWR); !file || file->valid()) return file;
    auto file = ANEL_TRY(open_file(name, O_RDWR | O_CREAT | O_NOFOLLOW, mode));
    file.write_in_place();
    return file;
}

Result<File> Folder::create_hidden(const std::string& hidden, const std::string& name, mode_t mode) const {
    const PermissionScope scope{user()};
    Descriptor created{open_at(fd(), hidden.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode)};
    if (!created.valid()) return entry_failure("create", name, errno);
    return File{std::move(created), path_of(name), user()};
}

Result<bool> Folder::add_folder(const std::string& name, mode_t mode) const {
    const PermissionScope scope{user()};
    const auto make = [&] { return ::mkdirat(fd(), name.c_str(), mode); };
    if (file_call({.kind = FileCall::make_folder, .folder = fd(), .name = name.c_str()}, make) == 0) return true;
    if (errno == EEXIST) return false;
    return entry_failure("create", name, errno);
}

Result<bool> Folder::has(const std::string& name) const {
    return ANEL_TRY(look_up(name, AT_SYMLINK_NOFOLLOW)).has_value();
}

Result<std::optional<FileStatus>> Folder::look_up(const std::string& name, int flags) const {
    if (is_missing()) return std::nullopt;
    const PermissionScope scope{user()};
    if (auto found = status_at(fd(), name.c_str(), flags); found || errno == ENOENT) return found;
    return entry_failure("look for", name, errno);
}

std::optional<FileStatus> Folder::find(const std::string& name, int flags) const {
    const PermissionScope scope{user()};
    return status_at(fd(), name.c_str(), flags);
}

std::optional<FileStatus> Folder::find_same(const std::string& name, std::uint64_t inode) const {
    const auto found = find(name);
    return found && found->inode == inode ? found : std::nullopt;
}

std::uint64_t Folder::size_of(const std::string& name) const { return find(name).value_or(FileStatus{}).bytes; }

mode_t Folder::permissions_of(const std::string& name) const { return find(name).value_or(FileStatus{}).permissions(); }

Result<FileTimes> Folder::times_of(const std::string& name) const {
    const PermissionScope scope{user()};
    if (const auto found = times_at(fd(), name.c_str(), AT_SYMLINK_NOFOLLOW)) return *found;
    return entry_failure("stat", name, errno);
}

Result<void> Folder::check_access(const std::string& name, int access) const {
    const PermissionScope scope{user()};
    if (::faccessat(fd(), name.c_str(), access, AT_EACCESS) == 0) return {};
    return entry_failure((access & W_OK) != 0 ? "write" : "read", name, errno);
}

bool Folder::is_mount(const std::string& name) const {
    const PermissionScope scope{user()};
    struct statx found{};
    return ::statx(fd(), name.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &found) == 0 && is_mount_root(found);
}

Result<std::vector<std::string>> Folder::names() const {
    std::vector<std::string> found;
    if (is_missing()) return found;
    const PermissionScope scope{user()};
    const int own = open_at(fd(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR* listing = own < 0 ? nullptr : ::fdopendir(own);
    if (listing == nullptr) return cannot("list", errno);
    const auto read_names = [&] {
        errno = 0;
        while (const dirent* entry = ::readdir(listing)) found.emplace_back(entry->d_name);
        return errno == 0 ? 0 : -1;
    };
    const int error = file_call({.kind = FileCall::list, .fd = own}, read_names) == 0 ? 0 : errno;
    ::closedir(listing);
    if (error != 0) return cannot("list", error);
    std::erase_if(found, [](const std::string& name) { return name == "." || name == ".."; });
    return found;
}

Result<std::vector<std::uint64_t>> Folder::numbers() const {
    const auto all = ANEL_TRY(names());
    std::vector<std::uint64_t> found;
    for (const auto& name : all) {
        const auto number = parse_number(name);
        if (number && name == std::to_string(*number)) found.push_back(*number);
    }
    std::ranges::sort(found);
    return found;
}

Result<bool> Folder::link(const File& file, const std::string& name) const {
    const PermissionScope scope{user()};
    // Refer to the file by its /proc path, because linkat() with AT_EMPTY_PATH requires extra privileges.
    const auto from = file.stable_path();
    const auto make = [&] { return ::linkat(AT_FDCWD, from.c_str(), fd(), name.c_str(), AT_SYMLINK_FOLLOW); };
    if (file_call({.kind = FileCall::link, .fd = file.fd(), .folder = fd(), .name = name.c_str()}, make) == 0)
        return true;
    if (errno == EEXIST) return false;
    return entry_failure("create", name, errno);
}

Result<void> Folder::rename(const std::string& from, const std::string& name) const {
    const PermissionScope scope{user()};
    const FileCall call{.kind = FileCall::rename, .folder = fd(), .name = name.c_str(), .from = from.c_str()};
    if (file_call(call, [&] { return ::renameat(fd(), call.from, fd(), call.name); }) == 0) return {};
    const int error = errno;
    return entry_failure(std::format("rename {} to", from), name, error);
}

Result<void> Folder::move(const std::string& name, const Folder& to) const {
    const PermissionScope scope{user()};
    const FileCall call{
        .kind = FileCall::rename, .fd = to.fd(), .folder = fd(), .name = name.c_str(), .from = name.c_str()};
    if (file_call(call, [&] { return ::renameat(fd(), call.from, to.fd(), call.name); }) == 0) return {};
    const int error = errno;
    return to.cannot(std::format("move {} to", name), error);
}

Result<bool> Folder::exchange(const std::string& one, const std::string& other) const {
    const PermissionScope scope{user()};
    const auto swap = [&] { return ::renameat2(fd(), one.c_str(), fd(), other.c_str(), RENAME_EXCHANGE); };
    if (file_call({.kind = FileCall::rename, .folder = fd(), .name = other.c_str(), .from = one.c_str()}, swap) == 0)
        return true;
    if (errno == ENOENT) return false;
    return entry_failure("replace", other, errno);
}

Result<bool> Folder::remove(const std::string& name) const {
    if (is_missing()) return false;
    const PermissionScope scope{user()};
    const FileCall call{.kind = FileCall::unlink, .folder = fd(), .name = name.c_str()};
    if (file_call(call, [&] { return ::unlinkat(fd(), call.name, 0); }) == 0) return true;
    if (errno == ENOENT) return false;
    return entry_failure("remove", name, errno);
}

Result<void> Folder::remove_empty_folder(const std::string& name) const {
    const PermissionScope scope{user()};
    return ::unlinkat(fd(), name.c_str(), AT_REMOVEDIR) == 0 ? Result<void>{} : entry_failure("remove", name, errno);
}

Result<void> Folder::touch(const std::string& name, std::optional<std::int64_t> modified_ns) const {
    const PermissionScope scope{user()};
    constexpr std::int64_t second_ns = 1'000'000'000;
    const auto time =
        modified_ns ? timespec{*modified_ns / second_ns, *modified_ns % second_ns} : timespec{0, UTIME_NOW};
    const std::array both{time, time};
    if (::utimensat(fd(), name.c_str(), both.data(), AT_SYMLINK_NOFOLLOW) == 0) return {};
    return entry_failure("set the time of", name, errno);
}

Result<void> Folder::sync() const {
    const int error = fail_points::pass("sync " + path().substr(path().rfind('/') + 1)).error;
    return error != 0 ? sync_failure(path(), error) : Handle::sync();
}

Result<void> Folder::sync_file_system() const {
    const PermissionScope scope{user()};
    if (file_call({.kind = FileCall::sync_all, .fd = fd()}, [this] { return ::syncfs(fd()); }) == 0) return {};
    return sync_failure(path(), errno);
}

std::optional<FileStatus> find_file(const std::filesystem::path& path, int flags) {
    const PermissionScope scope{user_for(path)};
    return status_at(AT_FDCWD, path.c_str(), flags);
}

bool watch_file(FileWatch& watch, const std::filesystem::path& path, std::uint32_t events) {
    const PermissionScope scope{user_for(path)};
    return watch.add(reachable(path), events);
}

}  // namespace anel
