// Reads the fields of a request in all forms in which encoders write them. docs/PROTOCOL.md, "Rules of encoding", has
// the rules.
//
// MsgpackReader reads each value in its usual form, and quickly. Only what it refuses is read again here. JavaScript
// and Lua send numbers as floats, Perl sends text as bin, and Java sends 64 random bits as a negative number. For
// example, the instance 0xffff000000000001 comes from Java as the integer -281474976710655.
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

/// Reads one value after the other. After the first failure every read fails, and wrong() says what was there.
class FieldReader {
public:
    explicit FieldReader(BytesView bytes) : reader_{bytes} {}

    /// Whether all bytes were read.
    [[nodiscard]] bool done() const { return reader_.done(); }
    [[nodiscard]] BytesView rest() const { return reader_.rest(); }
    /// The error for a read that has failed. It names the field, what was found there, and what is allowed.
    [[nodiscard]] tl::unexpected<Error> wrong(std::string_view field, std::string_view allowed) const;

    struct Head {
        std::string_view kind;
        std::uint32_t fields = 0;  ///< how many follow the kind
    };
    /// Reads the start of [version, kind, fields...], and refuses other versions.
    /// @param name  what an error calls the whole message
    [[nodiscard]] Result<Head> head(std::uint64_t version, std::string_view name);

    /// The number of elements of an array, which must be within these bounds.
    std::optional<std::uint32_t> array(std::uint32_t least = 0, std::uint32_t most = UINT32_MAX) {
        const auto at = rest();
        const auto read = reader_.array();
        if (!read || *read < least || *read > most) return refuse(at);
        return read;
    }
    /// A whole number. It may come as a float.
    std::optional<std::uint64_t> number(std::uint64_t least = 0) {
        const auto at = rest();
        auto read = reader_.unsigned_integer();
        if (!read) read = number_of_float(at);
        if (!read || *read < least) return refuse(at);
        return read;
    }
    /// 64 bits that are not all 0. A negative number stands for its two's complement.
    std::optional<std::uint64_t> random_bits() {
        const auto at = rest();
        auto read = reader_.unsigned_integer();
        if (!read) read = bits_of_signed(at);
        if (!read || *read == 0) return refuse(at);
        return read;
    }
    /// A time in whole units. A fraction is rounded down.
    std::optional<std::int64_t> moment() {
        const auto at = rest();
        auto read = reader_.integer();
        if (!read) read = moment_of_float(at);
        if (!read) return refuse(at);
        return read;
    }
    /// Text within these sizes. It may come as str, the usual form, or as bin.
    std::optional<std::string_view> text(std::size_t least = 0,
                                         std::size_t most = std::numeric_limits<std::size_t>::max()) {
        const auto at = rest();
        auto read = reader_.text();
        if (!read) read = text_of_binary(at);
        if (!read || read->size() < least || read->size() > most) return refuse(at);
        return read;
    }
    /// A payload, as str or bin. Both are usual.
    std::optional<std::string_view> payload() {
        const auto at = rest();
        const auto read = reader_.text_or_binary();
        if (!read) return refuse(at);
        return read;
    }

private:
    /// What was there when a read failed, for people: "a float with a fraction", "an array of length 3".
    [[nodiscard]] std::string found() const;
    std::nullopt_t refuse(BytesView at) {
        refused_ = at;
        return reader_.refuse();
    }
    // Each reads the bytes at `at`, which MsgpackReader has refused, in another form.
    std::optional<std::uint64_t> number_of_float(BytesView at);
    std::optional<std::uint64_t> bits_of_signed(BytesView at);
    std::optional<std::int64_t> moment_of_float(BytesView at);
    std::optional<std::string_view> text_of_binary(BytesView at);

    MsgpackReader reader_;
    BytesView refused_;
};

}  // namespace anel
