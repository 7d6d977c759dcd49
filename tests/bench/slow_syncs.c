// With LD_PRELOAD, this makes each sync of a program take at least 2 ms, as on an ordinary disk.
#define _GNU_SOURCE
#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int slowly(long call, long first, long second, long third) {
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += 2000000;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    const long result = syscall(call, first, second, third);
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR) {}
    return (int)result;
}

int fsync(int file) { return slowly(SYS_fsync, file, 0, 0); }
int fdatasync(int file) { return slowly(SYS_fdatasync, file, 0, 0); }
int msync(void* at, size_t bytes, int flags) { return slowly(SYS_msync, (long)at, (long)bytes, flags); }
