#include "store/export/field_rows.hpp"

#include <format>
#include <utility>

#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "common/text/utc_time.hpp"
#include "store/export/csv_cell.hpp"

namespace anel {
namespace {

/// Escapes only what JsonValue::text() would decode, because a client id need not be UTF-8.
void write_string(std::string& written, std::string_view text) {
    if (text.empty()) return;
    written += '"';
    for (auto at = text.find('\\'); at != text.npos; at = text.find('\\')) {
        written.append(text.substr(0, at + 1)) += '\\';
        text.remove_prefix(at + 1);
    }
    written.append(text) += '"';
}

}  // namespace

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

ReadResult<void> check_recorded(std::span<const std::string> fields, OutputFormat format) {
    for (const auto& field : fields) {
        const auto own = ring_field_named(field);
        if (is_jsonl(format) || (own != RingField::client && own != RingField::sender)) continue;
        return read_failure(ReadFault::malformed,
                            field + ": this output uses the classic format, which does not record client ids");
    }
    return {};
}

MessageFields::MessageFields(std::span<const std::string> fields) {
    for (const auto& field : fields) {
        const auto own = ring_field_named(field);
        columns_.push_back({own, own ? 0 : event_.add(event_path_of(field))});
    }
}

bool MessageFields::read(const RoundText& round, const ParsedMessage& message) {
    for (auto& column : columns_) {
        if (column.of_ring) write_ring_value(column, round, message);
    }
    if (event_.empty()) return true;
    const auto payload = message.payload();
    event_.read(payload.value_or(""));
    return payload.has_value();
}

std::span<const JsonValue> MessageFields::values(std::size_t field) const {
    const auto& column = columns_[field];
    if (!column.of_ring) return event_.values(column.of_event);
    return {&column.value, column.written.empty() ? 0U : 1U};
}

void MessageFields::write_ring_value(Column& column, const RoundText& round, const ParsedMessage& message) {
    auto& written = column.written;
    written.clear();
    const auto client = message.client ? message.client->client_id : std::string_view{};
    switch (*column.of_ring) {
        case RingField::sequence: append_parts(written, message.sequence.value); break;
        case RingField::time: write_string(written, time_of(round, message)); break;
        case RingField::day: {
            const auto time = time_of(round, message);
            write_string(written, time.substr(0, time.find('T')));
            break;
        }
        case RingField::client: write_string(written, client); break;
        case RingField::sender: write_string(written, client.substr(0, client.find('/', 1))); break;
    }
    column.value = {written};
}

std::string_view MessageFields::time_of(const RoundText& round, const ParsedMessage& message) {
    if (message.client) return message.client->time;
    if (std::exchange(timed_, round.wall_us) != round.wall_us)
        time_ = round.wall_us == 0 ? "" : utc_text(round.wall_us);
    return time_;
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

bool FieldRows::append(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    if (!fields_.read(round, message)) return false;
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
