// Turns rotated files of the output into archives. Any number of processes may do so in one folder at once, beside
// retention and readers, and each may freeze or die anywhere (docs/decisions/0045).
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <vector>

#include "ring/os/files.hpp"

namespace anel {

/// When a file that could not be compressed is tried again, by its number.
using Backoff = std::map<std::uint64_t, Env::Time>;

struct CompressReport {
    std::vector<std::uint64_t> archived;    ///< numbers of the files
    std::map<std::uint64_t, Error> failed;  ///< these stay plain files; the text says why, and what to do
    bool has_plain_files = false;           ///< there were some at the start, so a later call may have work
};

/// Compresses each rotated file that a checkpoint has passed, so that the journal no longer has its text. The newest
/// comes first, because it will be retained longest. A file that another process is working on is left to that one.
///
/// An error: the folder or its ledger cannot be opened.
/// @param backoff  kept by the caller from one call to the next, so that a file that keeps failing costs little time
/// @param go_on    called every few milliseconds of work; false: give up, and leave the file as it is
[[nodiscard]] Result<CompressReport> compress_rotated(
    FileSystem& files, const std::filesystem::path& folder, Backoff& backoff,
    const std::function<bool()>& go_on = [] { return true; });

}  // namespace anel
