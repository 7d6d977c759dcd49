// Decodes request fields, and tolerates the differences between msgpack encoders (docs/PROTOCOL.md, "Rules of
// encoding").
//
// MsgpackReader provides the fast path for the usual encodings. If it fails, this class tries the alternatives.
// JavaScript and Lua send numbers as floats, Perl sends text as bin, and Java sends large unsigned values as negative
// numbers. For example, Java sends the instance 0xffff000000000001 as -281474976710655.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "common/blob.hpp"
#include "common/msgpack/msgpack_reader.hpp"
#include "common/result.hpp"

namespace anel {

/// Reads values sequentially. Once a read fails, all later reads fail too, and wrong() describes the offending value.
class FieldReader {
public:
    explicit FieldReader(BytesView bytes) : reader_{bytes} {}

    /// Whether all bytes were read.
    [[nodiscard]] bool done() const { return reader_.done(); }
    [[nodiscard]] BytesView rest() const { return reader_.rest(); }
    /// Builds the error for a failed read from the field's name, the value found, and the allowed values.
    [[nodiscard]] tl::unexpected<Error> wrong(std::string_view field, std::string_view allowed) const;

    struct Head {
        std::string_view kind;
        std::uint32_t fields = 0;  ///< the number of fields after the kind
    };
    /// Reads the start of [version, kind, fields...], and rejects other versions.
    /// @param name  how to refer to the message in errors
    [[nodiscard]] Result<Head> head(std::uint64_t version, std::string_view name);

    /// Reads an array header and returns its length, which must be within the given bounds.
    std::optional<std::uint32_t> array(std::uint32_t least = 0, std::uint32_t most = UINT32_MAX) {
        const auto at = rest();
        const auto read = reader_.array();
        if (!read || *read < least || *read > most) return refuse(at);
        return read;
    }
    /// Reads a non-negative integer, which may be encoded as a float.
    std::optional<std::uint64_t> number(std::uint64_t least = 0) {
        const auto at = rest();
        auto read = reader_.unsigned_integer();
        if (!read) read = number_of_float(at);
        if (!read || *read < least) return refuse(at);
        return read;
    }
    /// Reads a nonzero 64-bit value. Negative numbers are interpreted as two's complement.
    std::optional<std::uint64_t> random_bits() {
        const auto at = rest();
        auto read = reader_.unsigned_integer();
        if (!read) read = bits_of_signed(at);
        if (!read || *read == 0) return refuse(at);
        return read;
    }
    /// Reads a timestamp, rounding any fraction down.
    std::optional<std::int64_t> timestamp() {
        const auto at = rest();
        auto read = reader_.integer();
        if (!read) read = timestamp_of_float(at);
        if (!read) return refuse(at);
        return read;
    }
    /// Reads a str or bin value whose length must be within the given bounds.
    std::optional<std::string_view> text(std::size_t least = 0,
                                         std::size_t most = std::numeric_limits<std::size_t>::max()) {
        const auto at = rest();
        auto read = reader_.text();
        if (!read) read = text_of_binary(at);
        if (!read || read->size() < least || read->size() > most) return refuse(at);
        return read;
    }
    /// Reads a payload. It may be encoded as either str or bin.
    std::optional<std::string_view> payload() {
        const auto at = rest();
        const auto read = reader_.text_or_binary();
        if (!read) return refuse(at);
        return read;
    }

private:
    /// Describes the value that could not be read, for example "an array of length 3".
    [[nodiscard]] std::string found() const;
    std::nullopt_t refuse(BytesView at) {
        refused_ = at;
        return reader_.refuse();
    }
    // Fallbacks that try an alternative encoding after MsgpackReader has rejected the value at `at`.
    std::optional<std::uint64_t> number_of_float(BytesView at);
    std::optional<std::uint64_t> bits_of_signed(BytesView at);
    std::optional<std::int64_t> timestamp_of_float(BytesView at);
    std::optional<std::string_view> text_of_binary(BytesView at);

    MsgpackReader reader_;
    BytesView refused_;
};

}  // namespace anel
