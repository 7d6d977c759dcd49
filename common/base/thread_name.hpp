// Names threads, so that `top -H` and debuggers show what each one does.
#pragma once

#include <pthread.h>
#include <sys/syscall.h>  // gettid() needs glibc 2.30
#include <unistd.h>

namespace anel {

/// Names the calling thread, and any threads that it starts later. Does nothing on the main thread, whose name is also
/// the name of the process: std::async and the simulator may run a background task there.
/// @param name  at most 15 bytes, starting with "anel-"
inline void name_this_thread(const char* name) {
    if (::syscall(SYS_gettid) != ::getpid()) ::pthread_setname_np(::pthread_self(), name);
}

}  // namespace anel
