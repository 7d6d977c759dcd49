// Which build this is, and whether it can be in one ring with other builds. docs/guides/UPGRADE.md is about changing builds.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/node_register.hpp"

namespace anel {

/// The version of the messages between nodes (ring/transport/wire).
inline constexpr std::uint64_t ring_protocol_version = 7;

struct Build {
    std::string version;                   ///< of the release: "1.0.0"
    std::string commit;                    ///< of the sources, or "unknown"
    std::vector<std::uint64_t> protocols;  ///< the versions of the ring protocol that it speaks
};
[[nodiscard]] const Build& this_build();

/// For people: "1.0.0 (commit 4f2a9c1)".
[[nodiscard]] std::string version_text(std::string_view version = this_build().version,
                                       std::string_view commit = this_build().commit);

/// Whether this build and that node speak a common version of the ring protocol.
[[nodiscard]] bool can_talk_to(const Registration& node);
/// A warning with a hint for each of these nodes that this build cannot talk to.
[[nodiscard]] std::vector<std::string> protocol_mismatches(const Registrations& living);

}  // namespace anel
