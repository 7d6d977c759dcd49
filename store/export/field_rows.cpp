#include "store/export/field_rows.hpp"

#include <format>
#include <utility>

#include "common/text/lines.hpp"
#include "store/export/csv_cell.hpp"

namespace anel {

Result<std::vector<std::string>> parse_fields(std::string_view option, std::string_view list) {
    std::vector<std::string> fields;
    auto rest = list;
    do {
        if (const auto good = check_field(fields.emplace_back(trimmed(take_until(',', rest)))); !good)
            return failure(ErrorCode::bad_configuration,
                           std::format("invalid {} '{}': {}", option, list, good.error().cause));
    } while (!rest.empty());
    return fields;
}

std::string csv_header(std::span<const std::string> names) {
    std::string header;
    for (const auto& name : names) {
        append_exact_cell(header, name);
        header += ',';
    }
    header.back() = '\n';
    return header;
}

bool FieldRows::append(std::string& rows, const ParsedMessage& message) {
    if (!fields_.read(message)) return false;
    // Programs skip an empty line, so a row must not be one.
    if (fields_.size() == 1 && fields_.values(0).empty()) rows += R"("")";
    for (std::size_t field = 0; field < fields_.size(); ++field) {
        append_cell(rows, fields_.values(field));
        rows += ',';
    }
    rows.back() = '\n';
    return true;
}

void FieldRows::append_cell(std::string& rows, std::span<const JsonValue> values) {
    if (values.empty()) return;
    if (values.size() == 1) {
        const auto& value = values.front();
        if (value.is_scalar() && !value.is_string()) return append_literal_cell(rows, value.written);
        return append_exact_cell(rows, value.text(buffer_));
    }
    buffer_ = "[";
    for (const auto& value : values) buffer_.append(value.written) += ',';
    buffer_.back() = ']';
    append_exact_cell(rows, buffer_);
}

}  // namespace anel
