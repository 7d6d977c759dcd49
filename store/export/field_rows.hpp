// The rows of `--csv FIELDS`, which are also those of a report. Verifying a report builds them again and compares the
// bytes, so they must never change.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "store/export/message_fields.hpp"

namespace anel {

/// Returns the header line, in which each name is a text cell.
[[nodiscard]] std::string csv_header(std::span<const std::string> names);

class FieldRows {
public:
    explicit FieldRows(std::span<const std::string> fields) : fields_{fields} {}

    /// Returns false and appends nothing if the payload cannot be decoded.
    [[nodiscard]] bool append(std::string& rows, const RoundText& round, const ParsedMessage& message);

private:
    void append_cell(std::string& rows, std::span<const JsonValue> values);

    MessageFields fields_;
    std::string buffer_;
};

}  // namespace anel
