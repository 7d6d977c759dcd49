// Works out where `anel read` or `anel watch` starts, when that depends on what the ledger holds.
#pragma once

#include "programs/anel/read/options.hpp"
#include "programs/anel/read/searcher.hpp"

namespace anel::command {

/// Applies `-n` to the selection, and moves the start of a time window up to the oldest retained message.
/// Fails like Tailer::next(), or because the command must stop.
/// @return whether the results may be incomplete because retention has deleted older messages
ReadResult<bool> choose_start(ReadOptions& options, FilteredSource& source);

/// Moves the tailer past an accepted loss, which would otherwise end every search for as long as its file is kept.
/// Returns false for any other error, and if the reader follows the log or has a cursor, and so must see every message.
[[nodiscard]] bool skip_accepted_loss(const ReadOptions& options, const ReadError& error, Tailer& tailer);

}  // namespace anel::command
