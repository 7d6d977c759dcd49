#include "common/files/io/system_calls.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>

#include "common/base/slow_sync.hpp"
#include "common/files/users/permission_scope.hpp"

namespace anel {
namespace {

/// Call this before every sync of `fd`. On f2fs, the first sync after a checkpoint of the file system can return before
/// the file's inode is durable, and a power cut then loses the new data (seen with Linux 6.1 and 6.12; the cause is
/// sequence number 0 in f2fs_wait_on_node_pages_writeback). syncfs() writes a checkpoint, which is not affected.
void prepare_sync(int fd) {
    struct statfs volume{};
    if (::fstatfs(fd, &volume) != 0 || static_cast<std::uint32_t>(volume.f_type) != F2FS_SUPER_MAGIC) return;
    // An error may concern any file. The sync that follows reports those that concern this one.
    static_cast<void>(::syncfs(fd));
}

bool query_status(int fd, const char* name, int flags, unsigned mask, struct statx& into) {
    if (fd == AT_FDCWD) return env().status(fd, reachable(name).c_str(), flags | AT_EMPTY_PATH, mask, into) == 0;
    return env().status(fd, name, flags | AT_EMPTY_PATH, mask, into) == 0;
}

}  // namespace

int timed_sync(const FileCall& what, const std::function<int()>& sync) {
    const auto begun = env().now();
    const int result = file_call(what, [&] {
        prepare_sync(what.fd);
        return sync();
    });
    const int error = errno;
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(env().now() - begun);
    if (const auto& listener = env().slow_sync_listener(); listener && took >= slow_sync_threshold) listener(took);
    errno = error;
    return result;
}

std::optional<FileStatus> status_at(int fd, const char* name, int flags) {
    struct statx got{};
    if (!query_status(fd, name, flags, STATX_TYPE | STATX_MODE | STATX_NLINK | STATX_UID | STATX_INO | STATX_SIZE, got))
        return std::nullopt;
    return FileStatus{.bytes = got.stx_size,
                      .link_count = got.stx_nlink,
                      .inode = got.stx_ino,
                      .device = makedev(got.stx_dev_major, got.stx_dev_minor),
                      .mode = got.stx_mode,
                      .owner = got.stx_uid};
}

std::optional<FileTimes> times_at(int fd, const char* name, int flags) {
    struct statx got{};
    if (!query_status(fd, name, flags, STATX_MTIME | STATX_CTIME, got)) return std::nullopt;
    const auto nanoseconds = [](const statx_timestamp& time) { return time.tv_sec * 1'000'000'000 + time.tv_nsec; };
    return FileTimes{nanoseconds(got.stx_mtime), nanoseconds(got.stx_ctime)};
}

int open_at(int folder, const char* name, int flags, mode_t mode) {
    constexpr int tries_max = 300;
    for (int tries = 1;; ++tries) {
        const int fd = file_call({.kind = FileCall::open, .folder = folder, .name = name, .flags = flags},
                                 [&] { return open_guarded(folder, name, flags, mode); });
        if (fd >= 0 || (errno != EMFILE && errno != ENFILE) || tries == tries_max) return fd;
        env().sleep(std::chrono::milliseconds{10});
    }
}

}  // namespace anel
