// What `anel doctor` learns from the nodes that run.
#pragma once

#include "ring/core/node_register.hpp"
#include "ring/tools/doctor/checks.hpp"

namespace anel::command::doctor {

struct RunningNodes {
    Registrations living;
    std::vector<NodeAnswer> answers;  ///< of each of them, in the order of their ids
    std::optional<NodeId> own;        ///< the one that has the ports of these settings
    /// On several machines: this folder's node has listed the living nodes. The folder's register has only that node.
    bool is_from_own_node = false;
};

/// Finds the living nodes of the ring, and asks each for its status.
[[nodiscard]] RunningNodes ask_running(const Settings& settings, int timeout_ms);

/// Adds a finding for each warning of a node, unless another finding has the same text.
void repeat_warnings(const NodeAnswer& answer, Findings& findings);

}  // namespace anel::command::doctor
