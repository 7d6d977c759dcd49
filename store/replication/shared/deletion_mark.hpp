// The servers keep messages that retention has deleted, and a node on an empty folder would fetch them again. So each
// node marks on the servers whether its folder has lost a file. Once one has, an empty folder is accepted only while a
// node that still has every message is running.
#pragma once

#include <thread>

#include "common/files/data_folder/folders.hpp"
#include "ring/core/node_register.hpp"
#include "store/replication/shared/shared_value.hpp"

namespace anel {

/// Fails with `folder_unusable` if a node must not start on an empty folder, or with `unreachable`.
Result<void> check_may_fetch_all(SharedValue& marks, NodeRegister& nodes, LedgerId ledger);

/// Sets this node's mark. The returned thread changes it as soon as retention or `anel prune` announces a deletion. The
/// arguments must outlive that thread.
[[nodiscard]] std::jthread mark_deletions(SharedValue& marks, const Folders& folders, NodeId self);

}  // namespace anel
