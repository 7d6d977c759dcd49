// Intercepts fsync and fdatasync for the client tests.
#include "tests/support/sync_hooks.hpp"
#include "tests/support/intercept.hpp"

#include <sys/syscall.h>
#include <unistd.h>

using namespace test_disk;

// These definitions override those in the C library.
extern "C" int fdatasync(int file) {
    synced_bytes = std::filesystem::file_size("/proc/self/fd/" + std::to_string(file));
    errno = data_sync_error.exchange(0);
    return errno != 0 ? -1 : static_cast<int>(::syscall(SYS_fdatasync, file));
}
extern "C" int fsync(int file) {
    synced.push_back(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file)));
    return static_cast<int>(::syscall(SYS_fsync, file));
}
