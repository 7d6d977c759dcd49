// All replicas have the same output files, so the ring has a single rotation policy, which the engine stores.
//
// `anel settings` changes the policy in one folder and creates the `new_rotation` marker. That folder's node publishes
// the policy when it restarts, and the other nodes adopt it when they restart. Until then, files are rotated according
// to the policy of whichever node holds the token, which is harmless.
#pragma once

#include "ring/ledger/output_settings.hpp"
#include "store/replication/shared/shared_value.hpp"

namespace anel {

/// Copies the ring's rotation policy to this folder. If the ring has no policy yet, or the folder has the
/// `new_rotation` marker, publishes the folder's policy instead. Fails with `unreachable` if the servers do not
/// respond or the policy keeps changing, or like read_settings() or replace_settings().
Result<void> share_rotation(SharedValue& value, const Folders& folders);

}  // namespace anel
