#include "common/files/io/handle.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <format>

#include "common/files/io/system_calls.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {

Handle::Handle(Descriptor descriptor, std::string path, User user)
    : opened_{std::make_shared<const Opened>(Opened{std::move(descriptor), std::move(path), user})} {}

const std::string& Handle::path() const {
    static const std::string none;
    return opened_ ? opened_->path : none;
}

std::string Handle::stable_path() const { return std::format("/proc/self/fd/{}", fd()); }

std::unexpected<Error> Handle::cannot(std::string_view verb, int error) const {
    return io_failure(std::format("{} {}", verb, path()), is_missing() ? ENOENT : error);
}

Result<FileStatus> Handle::status() const {
    const PermissionScope scope{user()};
    if (const auto found = status_at(fd(), "")) return *found;
    return cannot("stat", errno);
}

Result<FileTimes> Handle::times() const {
    const PermissionScope scope{user()};
    if (const auto found = times_at(fd(), "")) return *found;
    return cannot("stat", errno);
}

Result<FileIdentity> Handle::identity() const {
    const PermissionScope scope{user()};
    struct statx found{};
    if (env().status(fd(), "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, found) != 0) return cannot("stat", errno);
    if ((found.stx_mask & STATX_BTIME) == 0) return FileIdentity{found.stx_ino, 0};
    const auto seconds = static_cast<std::uint64_t>(found.stx_btime.tv_sec);
    return FileIdentity{found.stx_ino, seconds * 1'000'000'000U + found.stx_btime.tv_nsec};
}

Result<VolumeStatus> Handle::volume() const {
    const PermissionScope scope{user()};
    struct statvfs found{};
    if (::fstatvfs(fd(), &found) != 0) return cannot("stat the file system of", errno);
    return VolumeStatus{.bytes = found.f_blocks * found.f_frsize,
                        .free_bytes = found.f_bavail * found.f_frsize,
                        .inodes = found.f_files,
                        .free_inodes = found.f_favail,
                        .is_read_only = (found.f_flag & ST_RDONLY) != 0};
}

Result<std::uint32_t> Handle::file_system_type() const {
    const PermissionScope scope{user()};
    struct statfs found{};
    if (::fstatfs(fd(), &found) != 0) return cannot("stat the file system of", errno);
    return static_cast<std::uint32_t>(found.f_type);
}

Result<void> Handle::sync() const {
    const PermissionScope scope{user()};
    if (timed_sync({.kind = FileCall::sync, .fd = fd()}, [this] { return ::fsync(fd()); }) == 0) return {};
    return sync_failure(path(), errno);
}

Result<Lock> Handle::lock(LockKind kind) const {
    const PermissionScope scope{user()};
    const auto request = [&] { return ::flock(fd(), (kind == LockKind::shared ? LOCK_SH : LOCK_EX) | LOCK_NB); };
    if (file_call({.kind = FileCall::lock, .fd = fd()}, request) == 0) return Lock::taken;
    if (errno == EWOULDBLOCK || errno == EACCES) return Lock::busy;
    return cannot("lock", errno);
}

void Handle::restrict_to(mode_t allowed) const {
    const PermissionScope scope{user()};
    const mode_t kept = allowed | S_IRWXU | S_ISGID | S_ISVTX;
    if (const auto found = status(); found && (found->permissions() & ~kept) != 0) ::fchmod(fd(), found->mode & kept);
}

Result<void> Handle::let_all_read() const {
    const PermissionScope scope{user()};
    return ::fchmod(fd(), S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH) == 0 ? Result<void>{} : cannot("chmod", errno);
}

void Handle::share_with_writers_of(const Handle& folder) const {
    const PermissionScope scope{user()};
    struct stat own{};
    struct stat above{};
    if (::fstat(fd(), &own) != 0 || ::fstat(folder.fd(), &above) != 0) return;
    const mode_t permissions = ::fchown(fd(), own.st_uid, above.st_gid) == 0 ? S_IWGRP | S_IWOTH : S_IWOTH;
    ::fchmod(fd(), own.st_mode | (above.st_mode & permissions));
}

std::unexpected<Error> io_failure(std::string_view what, int error) {
    const auto code = error == ENOSPC || error == EDQUOT ? ErrorCode::disk_full : ErrorCode::io_failed;
    const char* why = error == ELOOP && refuses_links() ? "it is a symbolic link, which root does not follow here"
                                                        : std::strerror(error);
    return std::unexpected{Error{code, std::format("cannot {}: {}", what, why), {}, error}};
}

std::unexpected<Error> sync_failure(std::string_view what, int error) {
    return failure(ErrorCode::sync_failed,
                   std::format("cannot sync {} to disk: {}; recent writes may be lost", what, std::strerror(error)));
}

std::unexpected<Error> not_stored(std::string_view what) {
    return failure(ErrorCode::sync_failed,
                   std::format("part of {} is missing from the disk, although its sync succeeded", what),
                   "check the disk and restart; if the error recurs, unmount and remount the volume first");
}

std::string reason_of(const Error& error) {
    return error.error_number != 0 ? std::strerror(error.error_number) : error.cause;
}

bool lacks_links(const Error& error) {
    const int number = error.error_number;
    return number == EPERM || number == EOPNOTSUPP || number == ENOSYS || number == EXDEV;
}

}  // namespace anel
