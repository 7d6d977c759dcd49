// `anel export`: converts rotated output files to JSON Lines or CSV, or copies them for an audit.
//
// `anel` contains only command.cpp, which has the options and help. The rest of this folder is in `anel-extras`.
#pragma once

#include <optional>
#include <string>

#include "common/cli/command.hpp"
#include "features/reading/commands/filter_flags.hpp"
#include "features/reading/commands/rows.hpp"

namespace anel::command {

struct ExportFlags {
    std::string folder;
    std::string target;
    std::string format = "jsonl";
    std::string reader;
    std::optional<std::string> heads;
    std::optional<std::string> since;
    std::optional<std::string> until;
    std::optional<std::string> csv;
    FilterFlags filter;
    bool follow = false;
    bool json = false;
    bool parse_json = false;
    [[nodiscard]] RowFormat row_format() const {
        if (format == "csv") return RowFormat::csv;
        return parse_json ? RowFormat::parsed_json : RowFormat::json;
    }
};

[[nodiscard]] Command export_command(const Run<ExportFlags>& run);
/// Does the work without `--heads`, and returns the exit code.
[[nodiscard]] int export_rows(const ExportFlags& flags);

}  // namespace anel::command
