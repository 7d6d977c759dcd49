// The ledger's most common errors, and the advice that their messages end with. docs/OPERATIONS.md has more.
#pragma once

#include <fmt/format.h>

#include <filesystem>

#include "common/result.hpp"

namespace anel {

template <class... Args>
[[nodiscard]] tl::unexpected<Error> fenced(fmt::format_string<Args...> text, Args&&... args) {
    return failure(ErrorCode::fenced, fmt::format(text, std::forward<Args>(args)...));
}
template <class... Args>
[[nodiscard]] tl::unexpected<Error> ledger_damaged(fmt::format_string<Args...> text, Args&&... args) {
    return failure(ErrorCode::ledger_damaged, fmt::format(text, std::forward<Args>(args)...));
}
template <class... Args>
[[nodiscard]] tl::unexpected<Error> modified_externally(fmt::format_string<Args...> text, Args&&... args) {
    return failure(ErrorCode::modified_externally, fmt::format(text, std::forward<Args>(args)...));
}

/// What to do after something other than the ring changed the data folder.
namespace remedy {

inline std::string repair(const std::filesystem::path& folder) {
    return fmt::format("stop all nodes and run anel repair {}", folder.string());
}
inline std::string adopt(const std::filesystem::path& folder) {
    return fmt::format("stop all nodes and run anel repair --adopt {}", folder.string());
}
/// For text at the end of output.txt that the ring did not write.
inline std::string cut_off(const std::filesystem::path& folder, std::uint64_t bytes) {
    return fmt::format("stop all nodes, keep a copy of it elsewhere if it matters, and run truncate -s {} {}", bytes,
                       (folder / "output.txt").string());
}
/// For a lost part of the ledger of which there is no second copy.
inline std::string put_back(const std::filesystem::path& folder) {
    return fmt::format(
        "stop all nodes and put it back; without it, move {0}/.anel away and run anel repair --adopt {0}: "
        "a new ledger begins after the text of the old output.txt",
        folder.string());
}

/// For a file that cannot be read back; the message has already named it.
inline constexpr const char* good_copy =
    "stop all nodes and put a good copy of that file back, or begin a new ledger (OPERATIONS.md, section 7)";

}  // namespace remedy
}  // namespace anel
