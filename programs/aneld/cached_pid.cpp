// Replaces the C library's getpid() in `aneld`. libzmq calls it eleven times per hop to detect a fork, which is a third of
// a hop's system calls, and a node never forks.
#include <sys/syscall.h>
#include <unistd.h>

extern "C" [[gnu::visibility("default")]] pid_t getpid() noexcept {
    static const auto pid = static_cast<pid_t>(::syscall(SYS_getpid));
    return pid;
}
