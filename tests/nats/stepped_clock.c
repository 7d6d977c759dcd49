// With LD_PRELOAD, this sets a program's wall clock back by as many seconds as the file CLOCK_FILE has bytes. As with a
// real step, a thread that is waiting for a wall-clock time then waits that much longer.
#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static time_t seconds_back(void) {
    struct stat file;
    if (stat(getenv("CLOCK_FILE"), &file) != 0) abort();
    return file.st_size;
}

int clock_gettime(clockid_t clock, struct timespec* time) {
    const long result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec -= seconds_back();
    return (int)result;
}

// In a node, only libnats calls this function, and its conditions use the wall clock.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const struct timespec* deadline) {
    const time_t back = seconds_back();
    const struct timespec real = {deadline->tv_sec + back, deadline->tv_nsec};
    const int result = pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &real);
    return result == ETIMEDOUT && seconds_back() > back ? 0 : result;
}
