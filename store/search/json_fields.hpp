// Finds the fields of a JSON event. See docs/reference/fields.md.
//
// This reads the payload, and not the `json` member of a line. The result therefore depends neither on the ledger's
// format, nor on whether stricter parsers would accept the event.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/json/json_scanner.hpp"

namespace anel {

/// A JSON value as it is written.
struct JsonValue {
    std::string_view written;

    [[nodiscard]] bool is_string() const { return written.front() == '"'; }
    [[nodiscard]] bool is_scalar() const { return written.front() != '{' && written.front() != '['; }
    /// Returns the decoded contents of a string, and any other value as it is written. It may point into `buffer`.
    [[nodiscard]] std::string_view text(std::string& buffer) const;
};

/// Finds several fields in one pass. Not thread-safe.
class JsonFields {
public:
    /// Returns the field's number.
    /// @param path  non-empty names with dots between them. `a.b` finds both `{"a":{"b":1}}` and `{"a.b":1}`
    std::size_t add(std::string_view path);
    [[nodiscard]] bool empty() const { return fields_.empty(); }

    /// A payload that is not exactly one JSON object has no fields.
    void read(std::string_view payload);
    /// A field has several values if its path meets an array or a repeated key. They point into the payload.
    [[nodiscard]] std::span<const JsonValue> values(std::size_t field) const { return fields_[field].values; }

private:
    struct Field {
        std::string path;
        std::vector<JsonValue> values;
    };
    /// A field whose path leads to the value that is being read.
    struct Step {
        std::size_t field;
        std::string_view rest;  ///< the part of the path below that value
    };

    // These follow the steps from `first` on. They recurse at most once for each name of a path.
    [[nodiscard]] bool take_members(JsonScanner& json, std::size_t first);
    [[nodiscard]] bool take_elements(JsonScanner& json, std::size_t first);
    [[nodiscard]] bool take_element(JsonScanner& json, std::size_t first);

    std::vector<Field> fields_;
    std::vector<Step> steps_;  ///< a stack, with those of the innermost value on top
    std::string_view payload_;
    std::string key_;
};

}  // namespace anel
