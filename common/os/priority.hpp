// The scheduling priority of a node's background threads.
#pragma once

#include <sys/resource.h>

#include <algorithm>

namespace anel {

/// Gives the calling thread about a tenth of a core if it has to compete for one. With the lowest priority, its work
/// would hardly progress on a busy machine. I/O schedulers that support priorities derive them from this one.
inline void lower_thread_priority() {
    constexpr int niceness = 10;
    constexpr id_t self = 0;  // the calling thread, because on Linux each thread has its own priority
    ::setpriority(PRIO_PROCESS, self, std::max(niceness, ::getpriority(PRIO_PROCESS, self)));
}

}  // namespace anel
