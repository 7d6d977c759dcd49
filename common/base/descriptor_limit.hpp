// Raises the open file limit for commands that keep many files open.
#pragma once

#include <sys/resource.h>

namespace anel {

/// Raises the soft limit on open files, which is usually only 1024, to the hard limit.
inline void raise_descriptor_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace anel
