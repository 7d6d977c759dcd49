// A library for LD_PRELOAD that simulates a failing disk. A block of 4 KiB that starts with "BADBLOCK" answers with EIO
// until it is replaced as a whole. If WRITES_LEFT is set, the disk is full after that many writes.
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { block_bytes = 4096 };

static int is_bad(int fd, off_t offset) {
    _Alignas(block_bytes) char block[block_bytes];  // the file may be open with O_DIRECT
    return syscall(SYS_pread64, fd, block, sizeof block, offset - offset % block_bytes) >= 8 &&
           memcmp(block, "BADBLOCK", 8) == 0;
}

static ssize_t fail_with(int error) {
    errno = error;
    return -1;
}

ssize_t pread(int fd, void* into, size_t bytes, off_t offset) {
    const ssize_t got = syscall(SYS_pread64, fd, into, bytes, offset);
    for (off_t at = offset; at < offset + got; at += block_bytes - at % block_bytes) {
        if (is_bad(fd, at)) return at > offset ? at - offset : fail_with(EIO);
    }
    return got;
}

ssize_t pwritev(int fd, const struct iovec* pieces, int count, off_t offset) {
    static long writes;
    const char* left = getenv("WRITES_LEFT");
    if (left != NULL && writes++ >= atol(left)) return fail_with(ENOSPC);
    off_t end = offset;
    for (int piece = 0; piece < count; ++piece) end += (off_t)pieces[piece].iov_len;
    if ((offset % block_bytes != 0 && is_bad(fd, offset)) || (end % block_bytes != 0 && is_bad(fd, end)))
        return fail_with(EIO);
    return syscall(SYS_pwritev, fd, pieces, count, offset, 0L);
}
