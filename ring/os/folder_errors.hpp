// Explains why a process cannot write to a data folder, and what to do about it.
#pragma once

#include "ring/os/folder.hpp"

namespace anel {

/// Turns the error of a system call into one about the folder, if that is the cause: this process may not write there,
/// the folder is mounted read-only, or its disk is full. The text ends with what to do.
[[nodiscard]] Error explain(const Folders& folders, Error error, int error_number);

}  // namespace anel
