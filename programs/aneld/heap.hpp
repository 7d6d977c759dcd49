// When a node keeps freed memory, and when it returns it to the kernel.
#pragma once

#include <malloc.h>

#include <ctime>
#include <utility>

namespace anel {

/// Tells glibc to keep freed memory for reuse. A busy node constantly allocates and frees multi-megabyte buffers, and
/// getting fresh pages from the kernel each time is slow. Call this before starting any thread.
inline void keep_freed_memory() {
    mallopt(M_MMAP_THRESHOLD, 32 * 1024 * 1024);  // the maximum that glibc accepts
    mallopt(M_TRIM_THRESHOLD, 64 * 1024 * 1024);
    mallopt(M_ARENA_MAX, 1);  // malloc_trim() does not release the top of any other arena
}

/// Returns freed memory once a load has ended. It goes by CPU time, which covers writers, readers and searches alike.
class HeapTrimmer {
public:
    /// Call this once a second.
    void trim_if_quiet() {
        const auto used = std::clock();
        const bool is_busy = used - std::exchange(checked_at_, used) > busy_above;
        if (is_busy || used - trimmed_at_ < work_min) return;
        malloc_trim(0);
        trimmed_at_ = std::clock();
    }

private:
    static constexpr std::clock_t busy_above = CLOCKS_PER_SEC / 10;
    static constexpr std::clock_t work_min = CLOCKS_PER_SEC / 100;  ///< between trims, so that an idle node stays idle

    std::clock_t checked_at_ = 0;
    std::clock_t trimmed_at_ = 0;
};

}  // namespace anel
