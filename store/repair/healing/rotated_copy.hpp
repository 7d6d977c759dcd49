// Writes a new version of a rotated file, and puts it in place beside running nodes.
//
// Both functions can fail with `disk_full`, `io_failed` or `sync_failed`.
#pragma once

#include <functional>
#include <string>

#include "common/files/io/durable_file.hpp"

namespace anel {

struct RotatedCopy {
    const Folder& data;
    std::string name;     ///< of the plain file or the archive
    std::uint64_t bytes;  ///< of its text
    bool is_in_backup;

    /// Also fails like `fill`.
    /// @param fill  supplies all of the text at this offset in the file
    Result<void> write(NewFile& copy, const std::function<Result<void>(Bytes&, std::uint64_t)>& fill) const;
    /// Returns false if retention or compression has deleted the file. In a backup, the old file must be closed.
    Result<bool> put_in_place(NewFile& copy) const;
};

}  // namespace anel
