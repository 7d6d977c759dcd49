// Decides which idempotency keys a new ledger inherits. Every restore, repair, adoption and migration that starts a new
// ledger does so here, after any healing.
//
// A key stays exactly if readers can get its messages, or if those were deleted on purpose. Otherwise, a retry would be
// told that a lost message is stored, or would store a message again that is still there.
#pragma once

#include <vector>

#include "ring/core/ledger.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Leaves exactly those keys in `snapshot` that the new ledger must remember.
/// Fails with `io_failed`.
/// @param old  the ledger that is being replaced, which may be a backup
/// @param fresh  the new ledger, with its final index
/// @param of_copy  the keys of the copy that has healed the ledger, which make up for those that damage has destroyed
Result<void> keep_surviving_keys(Snapshot& snapshot, const Folders& old, const Folders& fresh, const Manifest& manifest,
                                 std::vector<StoredKey> of_copy);

}  // namespace anel
