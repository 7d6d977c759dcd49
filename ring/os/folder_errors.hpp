// Explains why a process cannot write to a data folder, and what to do about it.
#pragma once

#include "ring/os/folder.hpp"

namespace anel {

/// Rewrites a system call error, with a hint, if the cause is a folder that is not writable, is mounted read-only, or
/// is on a full disk.
[[nodiscard]] Error explain(const Folders& folders, Error error, int error_number);

}  // namespace anel
