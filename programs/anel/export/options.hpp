// `anel export`: converts rotated output files to JSON Lines or CSV, or copies them for an audit.
#pragma once

#include <optional>
#include <string>

#include "programs/anel/support/filter_flags.hpp"
#include "programs/anel/support/time_text.hpp"
#include "store/export/rows.hpp"

namespace anel::command {

struct ExportFlags {
    std::string folder;
    std::string target;
    std::string format = "jsonl";
    std::string reader;
    std::optional<std::string> heads;
    PeriodFlags period;
    std::optional<std::string> csv;
    FilterFlags filter;
    bool is_signed = false;
    bool follow = false;
    bool json = false;
    bool parse_json = false;
    [[nodiscard]] RowFormat row_format() const {
        if (format == "csv") return RowFormat::csv;
        return parse_json ? RowFormat::parsed_json : RowFormat::json;
    }
};

/// `anel export --heads`: creates an excerpt, checks it against its heads, and prints what it holds.
[[nodiscard]] int export_excerpt(const ExportFlags& flags);
/// `anel export --heads` with a filter or `--csv`: creates a report.
[[nodiscard]] int export_report(const ExportFlags& flags);

}  // namespace anel::command
