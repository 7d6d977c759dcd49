// A repair cannot write into an archive, so it turns a damaged one into a plain file first.
#pragma once

#include <string>
#include <vector>

#include "ring/ledger/output/output_reader.hpp"
#include "ring/os/byte_range.hpp"

namespace anel {

/// Unpacks each archive that has text in `to_write`, or in `in_doubt` and cannot be read to its end. What cannot be
/// read becomes blanks. It may be interrupted and run again. `disk_full`, `io_failed`, `sync_failed`.
/// @return the names under which those archives are kept
[[nodiscard]] Result<std::vector<std::string>> unpack_archives(FileSystem& files, const Folders& folders,
                                                               OutputReader& output,
                                                               const std::vector<ByteRange>& to_write,
                                                               const std::vector<ByteRange>& in_doubt);

}  // namespace anel
