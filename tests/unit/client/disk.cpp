#include "tests/unit/client/disk.hpp"

#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <utility>

using namespace test_disk;

// They stand in front of the C library's own.
extern "C" int flock(int file, int operation) noexcept {
    if (const auto once = std::exchange(before_flock, {})) once();
    return static_cast<int>(::syscall(SYS_flock, file, operation));
}
extern "C" int fdatasync(int file) {
    ++data_syncs;
    synced_bytes = std::filesystem::file_size("/proc/self/fd/" + std::to_string(file));
    errno = data_sync_error.exchange(0);
    return errno != 0 ? -1 : static_cast<int>(::syscall(SYS_fdatasync, file));
}
extern "C" int fsync(int file) {
    synced.push_back(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file)));
    errno = std::exchange(fsync_error, 0);
    return errno != 0 ? -1 : static_cast<int>(::syscall(SYS_fsync, file));
}
