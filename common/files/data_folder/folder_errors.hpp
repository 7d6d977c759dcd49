// Explains why a process cannot write to a data folder, and what to do about it.
#pragma once

#include "common/files/data_folder/folders.hpp"

namespace anel {

/// Returns a clearer error, with a hint, if `error_number` indicates missing permissions, a read-only mount or a full
/// disk. Otherwise, returns `error` unchanged.
[[nodiscard]] std::unexpected<Error> explain(const Folders& folders, Error error, int error_number);

}  // namespace anel
