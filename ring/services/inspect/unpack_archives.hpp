// Archives cannot be modified in place, so a damaged archive must be decompressed before it is repaired.
#pragma once

#include <string>
#include <vector>

#include "common/files/byte_range.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Decompresses each archive that overlaps `to_write`, and each damaged archive that overlaps `in_doubt`. Unreadable
/// text is replaced with blanks. Safe to interrupt and rerun. Fails with `disk_full`, `io_failed` or `sync_failed`.
/// @param too_long  the numbers of rotated files or archives that are replaced with a copy of the right length
/// @return the new names of the originals
[[nodiscard]] Result<std::vector<std::string>> unpack_archives(FileSystem& files, const Folders& folders,
                                                               OutputReader& output,
                                                               const std::vector<ByteRange>& to_write,
                                                               const std::vector<ByteRange>& in_doubt,
                                                               const std::vector<std::uint64_t>& too_long);

}  // namespace anel
