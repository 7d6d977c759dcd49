// A folder closed by `anel migrate` gets no new messages, so commands that read it print a notice.
#pragma once

#include <filesystem>
#include <format>
#include <string>

#include "common/base/print_error.hpp"
#include "ring/ledger/markers.hpp"

namespace anel::command {

[[nodiscard]] inline bool was_moved(const std::filesystem::path& folder) {
    return find_file(folder / ledger_folder / name_of(Marker::moved)).has_value();
}

[[nodiscard]] inline std::string moved_text(const std::filesystem::path& folder) {
    return std::format(
        "the ledger in {} was moved by anel migrate and ends here; later messages are in the migrated folders",
        folder.string());
}

inline void warn_if_moved(const char* command, const std::filesystem::path& folder) {
    if (was_moved(folder)) print_error("anel {}: {}\n", command, moved_text(folder));
}

}  // namespace anel::command
