// Turns the failure of a system call into an Error.
#pragma once

#include <string_view>

#include "common/base/result.hpp"

namespace anel {

/// Builds the error "cannot WHAT: strerror". Its code is `disk_full` for ENOSPC and EDQUOT, and otherwise `io_failed`.
[[nodiscard]] std::unexpected<Error> io_failure(std::string_view what, int error);
[[nodiscard]] std::unexpected<Error> sync_failure(std::string_view what, int error);
/// Builds the `sync_failed` error for data that is missing from the disk despite a successful sync.
[[nodiscard]] std::unexpected<Error> not_stored(std::string_view what);

/// Returns the system's words for the error, such as "Permission denied", or else its cause.
[[nodiscard]] std::string reason_of(const Error& error);
/// Whether a hard link has failed because the file system has none, as on FAT and some network shares.
[[nodiscard]] bool lacks_links(const Error& error);

}  // namespace anel
