// A folder closed by `anel migrate` gets no new messages, so commands that read it print a notice.
#pragma once

#include <fmt/format.h>

#include <filesystem>
#include <string>

#include "ring/ledger/markers.hpp"

namespace anel::command {

[[nodiscard]] inline bool was_moved(const std::filesystem::path& folder) {
    return find_file(folder / ledger_folder / name_of(Marker::moved)).has_value();
}

[[nodiscard]] inline std::string moved_text(const std::filesystem::path& folder) {
    return fmt::format(
        "the ledger in {} was moved by anel migrate and ends here; later messages are in the migrated folders",
        folder.string());
}

inline void warn_if_moved(const char* command, const std::filesystem::path& folder) {
    if (was_moved(folder)) fmt::print(stderr, "anel {}: {}\n", command, moved_text(folder));
}

}  // namespace anel::command
