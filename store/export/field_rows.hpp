// The rows of `--csv FIELDS`, which are also those of a report. Verifying a report builds them again and compares the
// bytes, so they must never change.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/reading/field_names.hpp"
#include "common/reading/source.hpp"
#include "store/search/json_fields.hpp"

namespace anel {

// The values that a message has in the fields of `--csv` and `--count-by`.

/// Splits a list such as `@time, order.id`. Fails with `bad_configuration`.
Result<std::vector<std::string>> parse_fields(std::string_view option, std::string_view list);
/// Fails with `malformed` if this format does not record one of the fields.
ReadResult<void> check_recorded(std::span<const std::string> fields, OutputFormat format);

class MessageFields {
public:
    /// @param fields  must have passed check_field()
    explicit MessageFields(std::span<const std::string> fields);
    [[nodiscard]] std::size_t size() const { return columns_.size(); }

    /// Returns false if the payload cannot be decoded.
    [[nodiscard]] bool read(const RoundText& round, const ParsedMessage& message);
    /// Valid as long as the message is, and until the next read().
    [[nodiscard]] std::span<const JsonValue> values(std::size_t field) const;

private:
    struct Column {
        std::optional<RingField> of_ring;
        std::size_t of_event = 0;  ///< otherwise, its number in `event_`
        std::string written{};     ///< the ring's value as JSON, or empty if it has none
        JsonValue value{};
    };

    void write_ring_value(Column& column, const RoundText& round, const ParsedMessage& message);
    /// Returns an empty text if the time is unknown.
    [[nodiscard]] std::string_view time_of(const RoundText& round, const ParsedMessage& message);

    std::vector<Column> columns_;
    JsonFields event_;
    WallTime timed_ = 0;  ///< the time that is in `time_`
    std::string time_;
};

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
