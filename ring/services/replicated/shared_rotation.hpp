// All replicas have the same output files, so the ring has a single rotation policy, which the engine stores.
//
// `anel settings` changes the policy in one folder and creates the `new_rotation` marker. That folder's node publishes
// the policy when it restarts, and the other nodes adopt it when they restart. Until then, each holder uses its own
// policy, which is harmless.
#pragma once

#include "ring/ledger/output_settings.hpp"
#include "ring/services/replicated/shared_value.hpp"

namespace anel {

/// Synchronizes the folder's rotation policy with the ring's. The ring's policy wins, unless it is unset or the folder
/// has the marker. Fails with `unreachable`, or if the folder's settings cannot be accessed.
[[nodiscard]] Result<void> share_rotation(SharedValue& value, const Folders& folders);

}  // namespace anel
