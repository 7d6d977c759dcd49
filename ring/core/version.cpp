#include "ring/core/version.hpp"

#include <algorithm>
#include <format>

#include "common/text/concat.hpp"

namespace anel {

std::string version_text(std::string_view version, std::string_view commit) {
    return std::format("{} (commit {})", version, commit);
}

bool can_talk_to(const Registration& node) {
    return std::ranges::find_first_of(node.protocols, this_build().protocols) != node.protocols.end();
}

std::vector<std::string> protocol_mismatches(const Registrations& living) {
    std::vector<std::string> lines;
    for (const auto& [id, node] : living) {
        if (can_talk_to(node)) continue;
        lines.push_back(std::format(
            "node {} cannot be in a ring with this node: it runs Anel {} with ring protocol {}, and this one runs {} "
            "with ring protocol {}. Run the same release on both (upgrade.md)",
            id.value, node.version, join(node.protocols, " or "), this_build().version,
            join(this_build().protocols, " or ")));
    }
    return lines;
}

}  // namespace anel
