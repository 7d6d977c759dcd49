// How the folder of a replica is treated differently from that of a ring on one machine. `anel doctor` needs this too.
#pragma once

#include <filesystem>
#include <optional>

#include "store/repair/repair.hpp"

namespace anel {

/// Whether the folder is an intact copy from another machine, which a node will adopt when it starts.
/// Fails with `io_failed`. Any other error means that the folder is not such a copy.
Result<bool> is_whole_copy(const std::filesystem::path& folder, std::optional<BootId> boot = {});

/// Replaces the error's hint with the variant for replicas, if there is one. FileLedger cannot choose the hint itself,
/// because it does not know whether its folder is a replica.
[[nodiscard]] Error with_hint_for_replica(Error error);

}  // namespace anel
