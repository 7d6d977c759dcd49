// Reads the fields of a msgpack frame. msgpack-c parses one value at a time, so no tree is built, and nothing is
// allocated, whatever sizes the frame declares.
//
// The reader tolerates the differences between encoders (docs/reference/protocol.md, "Rules of encoding"). JavaScript and Lua
// send numbers as floats, Perl sends text as bin, and Java sends large unsigned values as negative numbers. For
// example, Java sends the instance 0xffff000000000001 as -281474976710655.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "anel/strong.hpp"
#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace anel {

/// Reads values sequentially. Once a read fails, all later reads fail too, and wrong() describes the offending value.
class FieldReader {
public:
    explicit FieldReader(BytesView bytes) : rest_{bytes} {}

    [[nodiscard]] bool ok() const { return !refused_; }
    /// Whether all bytes were read.
    [[nodiscard]] bool done() const { return ok() && rest_.empty(); }
    [[nodiscard]] BytesView rest() const { return rest_; }
    /// Builds the error for a failed read from the field's name, the value found, and the allowed values.
    [[nodiscard]] std::unexpected<Error> wrong(std::string_view field, std::string_view allowed) const;

    struct Head {
        std::string_view kind;
        std::uint32_t fields = 0;  ///< the number of fields after the kind
    };
    /// Reads the start of [version, kind, fields...], and rejects other versions.
    /// Fails with `malformed`, or with `unsupported` for another version.
    /// @param name  how to refer to the message in errors
    Result<Head> head(std::uint64_t version, std::string_view name);

    /// Reads an array header and returns its length, which must be within the given bounds. It never exceeds the number
    /// of bytes that are left.
    std::optional<std::uint32_t> array(std::uint32_t least = 0, std::uint32_t most = UINT32_MAX);
    /// Reads a map header and returns the number of entries.
    std::optional<std::uint32_t> map();
    /// Reads a non-negative integer, which may be encoded as a float.
    std::optional<std::uint64_t> number(std::uint64_t least = 0);
    /// Reads a nonzero 64-bit value. Negative numbers are interpreted as two's complement.
    std::optional<std::uint64_t> random_bits();
    /// Reads a signed number, rounding any fraction down.
    std::optional<std::int64_t> timestamp();
    /// Reads a str or bin value whose length in bytes must be within the given bounds.
    std::optional<std::string_view> text(std::size_t least = 0, std::size_t most = SIZE_MAX);
    /// Skips values of any type, such as the fields that a newer release appends (docs/reference/protocol.md, section 1.5).
    /// Returns false if they are malformed or incomplete.
    bool skip(std::uint64_t count);

private:
    /// Consumes the next value if `convert` returns something for it, and fails otherwise.
    template <class Field>
    std::optional<Field> read(const auto& convert);

    BytesView rest_;
    std::optional<BytesView> refused_;  ///< starts with the first value that could not be read
};

// Reads msgpack fields into the members of a message. This is the inverse of put() in msgpack_writer.hpp.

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
