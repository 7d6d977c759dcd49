// Opens the log that belongs to a node's folder. Only two folders may begin one: an empty one, with a new ledger, and
// the first copy that `anel migrate` has made.
#pragma once

#include "ring/services/replicated/engine.hpp"
#include "ring/services/replicated/local_copy.hpp"

namespace anel {

/// Why a node cannot start on its folder with the ledger that the servers have.
struct Mismatch {
    std::string text;     ///< with the hint
    bool passes = false;  ///< the node waits, because another one is about to begin the log
    ErrorCode code = ErrorCode::folder_unusable;
};

/// None: the folder fits, or may begin the log.
/// @param own  the folder's ledger   @param on_servers  the ledger that the servers have under `name`
[[nodiscard]] Result<std::optional<Mismatch>> mismatch_of(const Folders& folders, LedgerId own, const std::string& name,
                                                          std::optional<LedgerId> on_servers);

/// The errors of open_engine(), and `folder_unusable` if the log has another ledger. The other copies of a migration
/// wait here until the first one has begun the log.
/// @param copy  none: the folder has no ledger yet   @param format  of a new ledger
[[nodiscard]] Result<Engine> open_own_log(const EngineAddress& address, const LocalCopy* copy, OutputFormat format);

}  // namespace anel
