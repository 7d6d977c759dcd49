// What the answers of the nodes say about the ring as a whole. Pure, so it can be tested.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

namespace anel::command {

struct NodeAnswer {
    std::string address;
    std::optional<nlohmann::json> status;  ///< none: it did not answer
    std::string problem;                   ///< why there is no status, for people
    enum class Cause {
        silence,  ///< the node does not answer, or is not there
        key,      ///< it did not accept the key, or needs one, or takes none
        other,
    } cause = Cause::other;          ///< the same for programs
    std::int64_t clock_ahead_s = 0;  ///< of the node, against the clock of this machine
};

enum class Health {
    healthy,  ///< every asked node takes pushes, and its view has as many members as it expects
    degraded,  ///< the ring works, but a node is missing, is of another ring, has a warning, or has another time than the others
    no_ring,    ///< nodes answer, but none is in a view
    no_answer,  ///< no node answers
};

/// A value of a status as text; "-" if the key is missing.
[[nodiscard]] std::string field_of(const nlohmann::json& status, const char* key);
/// Whether the node is in a view and takes pushes.
[[nodiscard]] bool is_serving(const NodeAnswer& answer);
/// Whether the view of this node has fewer members than it expects.
[[nodiscard]] bool misses_nodes(const nlohmann::json& status);
/// The node's warnings, each with its hint. It may take messages all the same.
[[nodiscard]] std::vector<std::string> warnings_of(const NodeAnswer& answer);
/// A line that names two nodes which are not of one ring, and says what to do; empty if there are none.
[[nodiscard]] std::string two_rings_of(const std::vector<NodeAnswer>& answers);
/// Who runs which build: "1.0.0 (commit 4f2a9c1): this program, node 0; 1.1.0 (commit 77be03d): node 1". Empty if all
/// nodes run the build of this program.
[[nodiscard]] std::string versions_of(const std::vector<NodeAnswer>& answers);
[[nodiscard]] Health health_of(const std::vector<NodeAnswer>& answers);
[[nodiscard]] int exit_code_of(Health health);
[[nodiscard]] std::string name_of(Health health);
/// The lines of the table: its heading, one for each answer, and those for versions, settings, named readers and warnings.
[[nodiscard]] std::vector<std::string> table_of(const std::vector<NodeAnswer>& answers);
/// A line if some node listens beyond its own machine and asks for no key; otherwise empty.
[[nodiscard]] std::string warning_of(const std::vector<NodeAnswer>& answers);

}  // namespace anel::command
