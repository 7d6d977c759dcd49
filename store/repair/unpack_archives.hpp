// Archives cannot be modified in place, so a damaged archive must be decompressed before it is repaired.
#pragma once

#include "store/repair/repair.hpp"

namespace anel {

/// Decompresses each archive that differs from the journal and, for an adoption, each that is partly unreadable. Unreadable
/// text is replaced with blanks. Also replaces each file that is too long, and adds the originals' new names to `put_aside`.
/// Safe to interrupt and rerun. Fails with `disk_full`, `io_failed` or `sync_failed`.
Result<void> unpack_archives(const Folders& folders, OutputReader& output, const VerifyReport& found, RepairMode mode,
                             std::vector<std::string>& put_aside);

}  // namespace anel
