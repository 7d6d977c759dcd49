// The rows of `--csv FIELDS`, which are also those of a report. Verifying a report builds them again and compares the
// bytes, so they must never change.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/reading/field_names.hpp"
#include "common/reading/source.hpp"
#include "store/search/message_fields.hpp"

namespace anel {

/// Splits a list such as `@time, order.id`. Fails with `bad_configuration`.
Result<std::vector<std::string>> parse_fields(std::string_view option, std::string_view list);

/// Returns the header line, in which each name is a text cell.
[[nodiscard]] std::string csv_header(std::span<const std::string> names);

class FieldRows {
public:
    FieldRows(std::span<const std::string> fields, TimeZone zone) : fields_{fields, std::move(zone)} {}
    [[nodiscard]] const MessageFields& fields() const { return fields_; }

    /// Returns false and appends nothing if the payload cannot be decoded.
    [[nodiscard]] bool append(std::string& rows, const ParsedMessage& message);

private:
    void append_cell(std::string& rows, std::span<const JsonValue> values);

    MessageFields fields_;
    std::string buffer_;
};

}  // namespace anel
