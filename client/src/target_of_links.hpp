// Resolves symbolic links, for programs that replace or watch the target file.
#pragma once

#include <filesystem>
#include <system_error>

namespace anel::client {

/// Follows symbolic links, even if their target does not exist yet.
[[nodiscard]] inline std::filesystem::path target_of_links(std::filesystem::path path) {
    constexpr int links_max = 40;  // as in Linux
    std::error_code no_link;
    for (int links = 0; links < links_max && !no_link; ++links) {
        const auto target = std::filesystem::read_symlink(path, no_link);
        if (!no_link) path = path.parent_path() / target;
    }
    return path;
}

}  // namespace anel::client
