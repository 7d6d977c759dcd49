// Collects information from running nodes for `anel doctor`.
#pragma once

#include "programs/anel/doctor/checks.hpp"
#include "ring/core/node_register.hpp"

namespace anel::command::doctor {

struct RunningNodes {
    Registrations living;
    std::vector<NodeAnswer> answers;  ///< one per node, ordered by id
    std::optional<NodeId> own;        ///< the running node that matches the settings being checked
    /// Whether `living` was obtained from the local node's status. This is necessary in a replicated ring, where the
    /// data folder lists only the local node.
    bool is_from_own_node = false;
};

/// Finds the live nodes of the ring, and asks each for its status.
[[nodiscard]] RunningNodes ask_running(const Settings& settings, int timeout_ms);

/// Adds a finding for each warning of a node, unless another finding has the same text.
void repeat_warnings(const NodeAnswer& answer, Findings& findings);

}  // namespace anel::command::doctor
