#include "common/files/io/file_lock.hpp"

#include <fcntl.h>

#include <cerrno>
#include "common/files/io/env.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {
namespace {

struct flock request_for(LockKind kind, LockRange range) {
    struct flock request{};
    request.l_type = kind == LockKind::shared ? F_RDLCK : F_WRLCK;
    request.l_whence = SEEK_SET;
    request.l_start = range.start;
    request.l_len = range.length;
    return request;
}

Result<Lock> set_lock(const File& file, struct flock request) {
    const PermissionScope scope{file.user()};
    const auto call = [&] { return ::fcntl(file.fd(), F_OFD_SETLK, &request); };
    if (file_call({.kind = FileCall::lock, .fd = file.fd()}, call) == 0) return Lock::taken;
    const int error = errno;
    if (error == EWOULDBLOCK || error == EACCES) return Lock::busy;
    return io_failure("lock " + file.path(), error);
}

}  // namespace

Result<Lock> lock_range(const File& file, LockKind kind, LockRange range) {
    return set_lock(file, request_for(kind, range));
}

void unlock_range(const File& file, LockRange range) {
    auto request = request_for(LockKind::shared, range);
    request.l_type = F_UNLCK;
    static_cast<void>(set_lock(file, request));
}

std::optional<off_t> find_write_lock(const File& file, LockRange range) {
    const PermissionScope scope{file.user()};
    auto request = request_for(LockKind::shared, range);
    if (::fcntl(file.fd(), F_OFD_GETLK, &request) != 0 || request.l_type == F_UNLCK) return std::nullopt;
    return request.l_start;
}

Result<File> lock_out_other_writers(const Folder& anel) {
    constexpr mode_t closed_to_readers = 0622;
    auto file = ANEL_TRY(anel.open_file("lock", O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK, closed_to_readers));
    while (ANEL_TRY(file.lock(LockKind::exclusive)) == Lock::busy) env().sleep(std::chrono::milliseconds{5});
    return file;
}

}  // namespace anel
