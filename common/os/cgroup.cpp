#include "common/os/cgroup.hpp"

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "common/lines.hpp"

namespace anel {
namespace {

namespace fs = std::filesystem;

enum class Version { v1, v2 };

std::vector<std::string> lines_of(const fs::path& path) {
    std::vector<std::string> lines;
    std::ifstream file{path};
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    return lines;
}

bool names_memory(std::string_view list) {
    while (!list.empty()) {
        if (take_until(',', list) == "memory") return true;
    }
    return false;
}

/// In mountinfo a space is written as \040, and a backslash as \134.
std::string unescaped(std::string_view field) {
    std::string text{take_until('\\', field)};
    while (field.size() >= 3) {
        text += static_cast<char>((field[0] - '0') * 64 + (field[1] - '0') * 8 + (field[2] - '0'));
        field.remove_prefix(3);
        text += take_until('\\', field);
    }
    return text;
}

/// Returns the mounted folders of a cgroup and its ancestors. For example, with the line "40 36 0:36 /docker/4f2a
/// /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory" in mountinfo, the cgroup /docker/4f2a/node has the folders
/// /sys/fs/cgroup/memory and /sys/fs/cgroup/memory/node.
std::vector<fs::path> folders_of(const fs::path& cgroup, Version version, const fs::path& process) {
    std::vector<fs::path> folders;
    for (std::string_view line : lines_of(process / "mountinfo")) {
        const auto has = [line](std::string_view text) { return line.find(text) != line.npos; };
        const bool is_v1 = has(" - cgroup ") && names_memory(line.substr(line.rfind(' ') + 1));
        if (version == Version::v1 ? !is_v1 : !has(" - cgroup2 ")) continue;
        for (int field = 0; field < 3; ++field) take_until(' ', line);
        const auto below = cgroup.lexically_relative(unescaped(take_until(' ', line)));
        if (below.empty() || *below.begin() == "..") continue;
        folders.emplace_back(unescaped(take_until(' ', line)));
        for (const auto& name : below) folders.push_back(folders.back() / name);
    }
    return folders;
}

}  // namespace

std::optional<std::uint64_t> cgroup_memory_limit(const fs::path& process) {
    std::vector<std::uint64_t> limits;
    const auto read = [&](const fs::path& file, std::string_view label = "") {
        for (const std::string_view line : lines_of(file)) {
            if (!line.starts_with(label)) continue;
            if (const auto bytes = parse_number(line.substr(label.size()))) limits.push_back(*bytes);  // skips "max"
        }
    };
    for (std::string_view line : lines_of(process / "cgroup")) {  // "4:memory:/path" in v1, "0::/path" in v2
        take_until(':', line);
        const auto controllers = take_until(':', line);
        if (controllers.empty()) {
            for (const auto& folder : folders_of(line, Version::v2, process)) {
                read(folder / "memory.max");
                read(folder / "memory.high");  // above this limit, the kernel throttles the process severely
            }
        } else if (names_memory(controllers)) {
            for (const auto& folder : folders_of(line, Version::v1, process)) {
                read(folder / "memory.limit_in_bytes");
                read(folder / "memory.stat", "hierarchical_memory_limit ");  // includes ancestors that are not mounted
            }
        }
    }
    if (limits.empty()) return std::nullopt;
    return std::ranges::min(limits);
}

}  // namespace anel
