// After a failed write, some kernels answer reads of that range with EIO. Text that can be written again is then simply
// missing.
#pragma once

#include <cerrno>
#include <utility>

#include "common/base/result.hpp"

namespace anel {

/// Returns `fallback` if a read has failed with EIO, and the read's result otherwise.
/// Fails with any error of `read` other than EIO.
template <class T>
Result<T> if_unreadable(Result<T> read, T fallback) {
    if (!read && read.error().error_number == EIO) return fallback;
    return read;
}

}  // namespace anel
