// Summarizes the nodes' responses as the state of the whole ring. These functions are pure, for ease of testing.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "programs/shared/reported_status.hpp"

namespace anel::command {

struct NodeAnswer {
    std::string address;
    std::optional<ReportedStatus> status;  ///< unset if the node did not respond
    std::string problem;                   ///< a human-readable reason for the missing status
    enum class Cause {
        silence,  ///< the node is down or did not respond
        key,      ///< the key was rejected, missing or unexpected
        other,
    } cause = Cause::other;          ///< the machine-readable reason
    std::int64_t clock_ahead_s = 0;  ///< how far the node's clock is ahead of this machine's
};

enum class Health {
    healthy,    ///< every queried node accepts pushes and sees the expected number of members
    degraded,   ///< the ring works, but a node is missing, belongs to another ring, or has a warning or clock skew
    no_ring,    ///< nodes answer, but none is in a view
    no_answer,  ///< no node answers
};

/// Whether the node responded and accepts pushes, which it may also do during a view change.
[[nodiscard]] bool accepts_pushes(const NodeAnswer& answer);
/// Whether the node is in a view and accepts pushes.
[[nodiscard]] bool is_serving(const NodeAnswer& answer);
/// Returns a warning if two nodes belong to different rings, and otherwise an empty string.
[[nodiscard]] std::string two_rings_of(const std::vector<NodeAnswer>& answers);
/// Lists the builds in use, for example "1.0.0 (commit 4f2a9c1): this program, node 0; 1.1.0 (commit 77be03d): node 1".
/// Returns an empty string if all nodes run the same build as this program.
[[nodiscard]] std::string versions_of(const std::vector<NodeAnswer>& answers);
[[nodiscard]] Health health_of(const std::vector<NodeAnswer>& answers);
[[nodiscard]] int exit_code_of(Health health);
[[nodiscard]] std::string name_of(Health health);
/// Returns the table's heading and one row per node, followed by versions, settings, named readers and warnings.
[[nodiscard]] std::vector<std::string> table_of(const std::vector<NodeAnswer>& answers);
/// Returns the lines with which the table ends. A warning that several nodes report is listed once.
[[nodiscard]] std::vector<std::string> warning_lines(const std::vector<NodeAnswer>& answers);
/// Returns the warnings that do not affect health: an open port, or a folder that is unsafe on power loss.
[[nodiscard]] std::set<std::string> risks_of(const std::vector<NodeAnswer>& answers);

}  // namespace anel::command
