// An LD_PRELOAD library that makes every sync take at least 2 ms, as on an ordinary disk. If SYNC_SECONDS_FILE is
// set, the duration comes from that file instead, and may change during a sync.
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static double sync_seconds(void) {
    double seconds = 0.002;
    const char* path = getenv("SYNC_SECONDS_FILE");
    FILE* file = path != NULL ? fopen(path, "re") : NULL;
    if (file == NULL) return seconds;
    if (fscanf(file, "%lf", &seconds) != 1) abort();
    fclose(file);
    return seconds;
}

static int slowly(long call, long first, long second, long third) {
    const double begun = now();
    const long result = syscall(call, first, second, third);
    const int error = errno;
    for (double left; (left = begun + sync_seconds() - now()) > 0;) usleep(1e6 * (left < 0.05 ? left : 0.05));
    errno = error;
    return (int)result;
}

int fsync(int file) { return slowly(SYS_fsync, file, 0, 0); }
int fdatasync(int file) { return slowly(SYS_fdatasync, file, 0, 0); }
int msync(void* at, size_t bytes, int flags) { return slowly(SYS_msync, (long)at, (long)bytes, flags); }
