// Build information, and compatibility checks between nodes. See also docs/guides/upgrade.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/node_register.hpp"

namespace anel {

/// The version of the protocol between nodes (ring/transport/wire).
inline constexpr std::uint64_t ring_protocol_version = 11;

struct Build {
    std::string version;                   ///< the release version, such as "1.0.0"
    std::string commit;                    ///< the source commit, or "unknown"
    std::vector<std::uint64_t> protocols;  ///< the supported ring protocol versions
};
[[nodiscard]] const Build& this_build();

/// Formats a version for display, such as "1.0.0 (commit 4f2a9c1)".
[[nodiscard]] std::string version_text(std::string_view version = this_build().version,
                                       std::string_view commit = this_build().commit);

/// Returns true if this build and `node` support a common version of the ring protocol.
[[nodiscard]] bool can_talk_to(const Registration& node);
/// Returns a warning for each node that is incompatible with this build.
[[nodiscard]] std::vector<std::string> protocol_mismatches(const Registrations& living);

}  // namespace anel
