// A library for LD_PRELOAD that simulates a kernel with large pages. The environment variable PAGE_BYTES sets their size.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static long page_bytes(void) { return atol(getenv("PAGE_BYTES")); }

long sysconf(int name) {
    long (*real)(int) = dlsym(RTLD_NEXT, "sysconf");
    return name == _SC_PAGESIZE ? page_bytes() : real(name);
}

void* mmap(void* address, size_t bytes, int protection, int flags, int fd, off_t offset) {
    void* (*real)(void*, size_t, int, int, int, off_t) = dlsym(RTLD_NEXT, "mmap");
    if (offset % page_bytes() == 0) return real(address, bytes, protection, flags, fd, offset);
    errno = EINVAL;
    return MAP_FAILED;
}
