// Finds the memory limit of this process's container or service.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

namespace anel {

/// Returns the lowest limit in bytes of the process's cgroup (v1 or v2) and its ancestors, or nullopt if none can be
/// read.
/// @param root  the folder that contains proc/ and sys/
[[nodiscard]] std::optional<std::uint64_t> cgroup_memory_limit(const std::filesystem::path& root = "/");

}  // namespace anel
