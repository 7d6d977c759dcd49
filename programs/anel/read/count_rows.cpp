#include "programs/anel/read/count_rows.hpp"

#include <array>
#include <format>
#include <iterator>

#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/export/csv_cell.hpp"
#include "store/export/field_rows.hpp"

namespace anel::command {
namespace {

void append_json_row(std::string& rows, const ValueCount& count) {
    rows += '{';
    if (count.value) append_json_member(rows, "value", *count.value);
    else rows += R"("value":null)";
    append_parts(rows, R"(,"messages":)", count.messages, R"(,"bytes":)", count.bytes, "}\n");
}

void append_csv_row(std::string& rows, const ValueCount& count) {
    if (count.value) (count.is_string ? append_exact_cell : append_literal_cell)(rows, *count.value);
    append_parts(rows, ",", count.messages, ",", count.bytes, "\n");
}

void append_table_row(std::string& rows, const ValueCount& count) {
    for (const auto& [number, width] : {std::pair{count.messages, 10UZ}, std::pair{count.bytes, 13UZ}}) {
        const auto digits = std::to_string(number);
        rows.append(width - std::min(width, digits.size()), ' ').append(digits) += "  ";
    }
    const auto value = count.value.value_or("(none)");
    // Quotation marks show blank space, and keep a value from looking like the row for messages without one.
    const bool is_quoted = count.value && (value.empty() || value.find_first_of("(\" ") == 0 || value.ends_with(' '));
    if (is_quoted) rows += '"';
    append_escaped(rows, value);
    rows += is_quoted ? "\"\n" : "\n";
}

}  // namespace

std::string count_rows(const std::string& field, std::span<const ValueCount* const> counts, RowFormat format) {
    std::string rows;
    auto* append_row = append_json_row;
    if (format == RowFormat::csv) {
        rows = csv_header(std::array<std::string, 3>{field, "messages", "bytes"});
        append_row = append_csv_row;
    } else if (format == RowFormat::text) {
        rows = std::format("{:>10}  {:>13}  {}\n", "MESSAGES", "BYTES", printable(field));
        append_row = append_table_row;
    }
    for (const auto* count : counts) append_row(rows, *count);
    if (format == RowFormat::csv) escape_for_terminal(rows);
    return rows;
}

}  // namespace anel::command
