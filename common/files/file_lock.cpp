#include "common/files/file_lock.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>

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

Lock try_lock(int fd, const auto& call) {
    if (file_call({.kind = FileCall::lock, .fd = fd}, call) == 0) return Lock::taken;
    return errno == EWOULDBLOCK || errno == EACCES ? Lock::busy : Lock::failed;
}

}  // namespace

Lock lock_file(int fd, LockKind kind) {
    return try_lock(fd, [&] { return ::flock(fd, (kind == LockKind::shared ? LOCK_SH : LOCK_EX) | LOCK_NB); });
}

Lock lock_range(int fd, LockKind kind, LockRange range) {
    auto request = request_for(kind, range);
    return try_lock(fd, [&] { return ::fcntl(fd, F_OFD_SETLK, &request); });
}

void unlock_range(int fd, LockRange range) {
    auto request = request_for(LockKind::shared, range);
    request.l_type = F_UNLCK;
    try_lock(fd, [&] { return ::fcntl(fd, F_OFD_SETLK, &request); });
}

std::optional<off_t> find_write_lock(int fd, LockRange range) {
    auto request = request_for(LockKind::shared, range);
    if (::fcntl(fd, F_OFD_GETLK, &request) != 0 || request.l_type == F_UNLCK) return std::nullopt;
    return request.l_start;
}

Result<Descriptor> lock_out_other_writers(int anel) {
    constexpr mode_t closed_to_readers = 0622;
    Descriptor file{open_at(anel, "lock", O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, closed_to_readers)};
    if (!file.valid()) return creation_failure(anel, ".anel/lock", errno);
    for (;; env().sleep(std::chrono::milliseconds{5})) {
        const auto lock = lock_file(file.get(), LockKind::exclusive);
        if (lock == Lock::taken) return file;
        if (lock == Lock::failed) return io_failure("lock .anel/lock", errno);
    }
}

}  // namespace anel
