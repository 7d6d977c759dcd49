#include "common/os/cgroup.hpp"

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "common/text/lines.hpp"

namespace anel {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> lines_of(const fs::path& path) {
    std::vector<std::string> lines;
    std::ifstream file{path};
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    return lines;
}

/// Returns the folders of a cgroup and its ancestors. A container may see only its own branch, so names without a
/// folder are skipped: if /docker/4f2a is mounted, the cgroup /docker/4f2a/node has `mount` and `mount`/node.
std::vector<fs::path> folders_of(const fs::path& cgroup, const fs::path& mount) {
    std::vector<fs::path> folders{mount};
    for (const auto& name : cgroup.relative_path()) {
        if (name == "..") return {};  // the process is outside its cgroup namespace
        std::error_code ignored;
        if (fs::is_directory(folders.back() / name, ignored)) folders.push_back(folders.back() / name);
    }
    return folders;
}

}  // namespace

std::optional<std::uint64_t> cgroup_memory_limit(const fs::path& root) {
    std::vector<std::uint64_t> limits;
    const auto read = [&](const fs::path& file, std::string_view label = "") {
        for (const std::string_view line : lines_of(file)) {
            if (!line.starts_with(label)) continue;
            if (const auto bytes = parse_number(line.substr(label.size()))) limits.push_back(*bytes);  // skips "max"
        }
    };
    for (std::string_view line : lines_of(root / "proc/self/cgroup")) {  // "4:memory:/path" in v1, "0::/path" in v2
        take_until(':', line);
        const auto controllers = take_until(':', line);
        if (controllers.empty()) {
            for (const auto& folder : folders_of(line, root / "sys/fs/cgroup")) {
                read(folder / "memory.max");
                read(folder / "memory.high");  // above this limit, the kernel throttles the process severely
            }
        } else if (controllers.find("memory") != controllers.npos) {
            for (const auto& folder : folders_of(line, root / "sys/fs/cgroup" / controllers)) {
                read(folder / "memory.limit_in_bytes");
                read(folder / "memory.stat", "hierarchical_memory_limit ");  // includes ancestors that are not mounted
            }
        }
    }
    if (limits.empty()) return std::nullopt;
    return std::ranges::min(limits);
}

}  // namespace anel
