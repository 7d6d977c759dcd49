// Opens the log that belongs to a node's folder. Only two folders may begin one: an empty one, with a new ledger, and
// the first copy that `anel migrate` has made.
#pragma once

#include "ring/replicated/engine.hpp"
#include "ring/replicated/local_copy.hpp"

namespace anel {

/// The errors of open_engine(), and `folder_unusable` if the log has another ledger. The other copies of a migration
/// wait here until the first one has begun the log.
/// @param copy  none: the folder has no ledger yet
[[nodiscard]] Result<Engine> open_own_log(const EngineAddress& address, const LocalCopy* copy, OutputFormat format);

}  // namespace anel
