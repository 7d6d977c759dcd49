// Assertions. A violated invariant is a bug, and aborts the program.
#pragma once

#include <cstdio>
#include <cstdlib>

/// Checks an invariant, even in release builds, because stopping a node is better than corrupting the ledger.
#define ANEL_ASSERT(condition)                                                                         \
    do {                                                                                               \
        if (!(condition)) [[unlikely]] {                                                               \
            std::fprintf(stderr, "anel: bug: %s is false at %s:%d\n", #condition, __FILE__, __LINE__); \
            std::abort();                                                                              \
        }                                                                                              \
    } while (false)
