// Collects information from running nodes for `anel doctor`.
#pragma once

#include "ring/core/node_register.hpp"
#include "ring/tools/doctor/checks.hpp"

namespace anel::command::doctor {

struct RunningNodes {
    Registrations living;
    std::vector<NodeAnswer> answers;  ///< one per node, ordered by id
    std::optional<NodeId> own;        ///< the node that uses the ports in these settings
    /// In a replicated ring, whether the node list came from the local node. The folder's registry contains only that
    /// node.
    bool is_from_own_node = false;
};

/// Finds the live nodes of the ring, and asks each for its status.
[[nodiscard]] RunningNodes ask_running(const Settings& settings, int timeout_ms);

/// Adds a finding for each warning of a node, unless another finding has the same text.
void repeat_warnings(const NodeAnswer& answer, Findings& findings);

}  // namespace anel::command::doctor
