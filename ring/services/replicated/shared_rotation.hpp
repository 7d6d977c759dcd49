// On several machines all folders have the same files, so the ring has one rotation. The engine stores it.
//
// `anel settings` changes it in one folder, and leaves the marker `new_rotation`. That folder's node passes it on at its
// next start, and the others take it at theirs. Until then each holder goes by its own, which does no harm.
#pragma once

#include "ring/ledger/output_settings.hpp"
#include "ring/services/replicated/shared_value.hpp"

namespace anel {

/// Makes the folder's rotation and the ring's the same. The ring's counts, unless there is none yet or the folder has
/// the marker. `unreachable`, and the errors of the folder's settings.
[[nodiscard]] Result<void> share_rotation(SharedValue& value, const Folders& folders);

}  // namespace anel
