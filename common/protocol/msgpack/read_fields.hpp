// Reads msgpack fields into the members of a message. This is the inverse of put() in msgpack_writer.hpp.
#pragma once

#include <vector>

#include "anel/strong.hpp"
#include "common/protocol/msgpack/field_reader.hpp"

namespace anel {

template <class Field, class Value>
bool set_field(Field& field, const std::optional<Value>& value) {
    if (value) field = static_cast<Field>(*value);
    return value.has_value();
}

// There is one read_field() overload for each field type. Each returns false if the value is missing or invalid.
inline bool read_field(FieldReader& reader, std::uint64_t& number) { return set_field(number, reader.number()); }
inline bool read_field(FieldReader& reader, std::int64_t& time) { return set_field(time, reader.timestamp()); }
inline bool read_field(FieldReader& reader, bool& flag) { return set_field(flag, reader.number()); }
inline bool read_field(FieldReader& reader, std::string_view& text) { return set_field(text, reader.text()); }
inline bool read_field(FieldReader& reader, std::string& text) { return set_field(text, reader.text()); }
template <class Tag>
bool read_field(FieldReader& reader, Strong<Tag>& number) {
    return read_field(reader, number.value);
}
template <class Element>
bool read_field(FieldReader& reader, std::vector<Element>& list) {
    for (auto left = reader.array().value_or(0); left > 0; --left) {
        if (!read_field(reader, list.emplace_back())) return false;
    }
    return reader.ok();
}

/// Reads the fields in order, and stops at the first failure.
bool read_fields(FieldReader& reader, auto&... fields) { return (read_field(reader, fields) && ...); }

}  // namespace anel
