// How a file is made so that a crash or a power cut leaves all of it, or nothing.
#pragma once

#include <filesystem>

#include "ring/ledger/disk/files.hpp"

namespace anel {

/// After a crash or a power cut the file has this text, or what it had before. Only one process at a time may do this in a
/// folder. `io_failed`, `disk_full`.
[[nodiscard]] Result<void> replace_file(FileSystem& files, const std::filesystem::path& path, std::string_view text);

}  // namespace anel
