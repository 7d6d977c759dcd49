// Pairs the files in a listing with their entries in the state.
//
// An entry stores a file's inode number and birth time, but not its device number, which can change on every mount.
// Files on cloned volumes share both values, so several files may fit the same entry. In that case, the path breaks the
// tie. A wrong pairing is caught later, when the verifying phase compares the file with the hash of the data that was
// sent.
#pragma once

#include "programs/anel/send/follow/log_files.hpp"

namespace anel::command {

/// Returns the entry key of each listed file that has an entry. No entry is assigned to two files.
/// @param followed  the files that this run already tracks, by key
[[nodiscard]] std::map<FileId, std::uint64_t> identify_files(const LogListing& listing, const FileEntries& entries,
                                                             const std::map<std::uint64_t, FollowedFile>& followed);

}  // namespace anel::command
