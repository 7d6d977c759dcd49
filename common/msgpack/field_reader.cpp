#include "common/msgpack/field_reader.hpp"

#include <fmt/format.h>

#include <cmath>

namespace anel {
namespace {

// These exclusive bounds are exactly representable as doubles, unlike INT64_MAX and UINT64_MAX.
constexpr double two_to_63 = 0x1p63;
constexpr double two_to_64 = 0x1p64;

/// Returns false for NaN and infinity.
bool is_whole(double value) { return std::trunc(value) == value && std::isfinite(value); }

std::string name_of_float(double value) {
    if (!std::isfinite(value)) return "a float that is not finite";
    return is_whole(value) ? fmt::format("{}", value) : "a float with a fraction";
}

/// Describes a value's type from its first byte. The caller handles numbers, strings and arrays.
std::string_view name_of_type(unsigned lead) {
    if ((lead & 0xf0U) == 0x80 || lead == 0xde || lead == 0xdf) return "a map";
    if (lead == 0xc0) return "nil";
    if (lead == 0xc1) return "not a msgpack value";
    if (lead == 0xc2 || lead == 0xc3) return "a boolean";
    if ((lead >= 0xc7 && lead <= 0xc9) || (lead >= 0xd4 && lead <= 0xd8)) return "an extension";
    return "cut off by the end of the frame";
}

}  // namespace

std::optional<std::uint64_t> FieldReader::number_of_float(BytesView at) {
    reader_ = MsgpackReader{at};
    const auto value = reader_.floating();
    if (!value || !is_whole(*value) || *value < 0 || *value >= two_to_64) return std::nullopt;
    return static_cast<std::uint64_t>(*value);
}

std::optional<std::uint64_t> FieldReader::bits_of_signed(BytesView at) {
    reader_ = MsgpackReader{at};
    if (const auto read = reader_.integer()) return static_cast<std::uint64_t>(*read);
    if (const auto read = number_of_float(at)) return read;
    reader_ = MsgpackReader{at};
    const auto value = reader_.floating();
    if (!value || !is_whole(*value) || *value < -two_to_63 || *value >= 0) return std::nullopt;
    return static_cast<std::uint64_t>(static_cast<std::int64_t>(*value));
}

std::optional<std::int64_t> FieldReader::timestamp_of_float(BytesView at) {
    reader_ = MsgpackReader{at};
    const auto value = reader_.floating();
    if (!value || !(*value >= -two_to_63 && *value < two_to_63)) return std::nullopt;
    return static_cast<std::int64_t>(std::floor(*value));
}

std::optional<std::string_view> FieldReader::text_of_binary(BytesView at) {
    reader_ = MsgpackReader{at};
    return reader_.binary();
}

Result<FieldReader::Head> FieldReader::head(std::uint64_t version, std::string_view name) {
    const auto elements = array(2);
    if (!elements) return wrong(name, fmt::format("an array [{}, kind, ...]", version));
    const auto sent = number();
    if (!sent) return wrong("the version", std::to_string(version));
    if (*sent != version) {
        return failure(ErrorCode::unsupported,
                       fmt::format("version {} is not supported, only version {}", *sent, version));
    }
    const auto kind = text();
    if (!kind) return wrong("the kind", "a string");
    return Head{*kind, *elements - 2};
}

tl::unexpected<Error> FieldReader::wrong(std::string_view field, std::string_view allowed) const {
    return failure(ErrorCode::malformed, fmt::format("{} is {}; it must be {}", field, found(), allowed));
}

std::string FieldReader::found() const {
    if (refused_.empty()) return "missing";
    if (const auto read = MsgpackReader{refused_}.unsigned_integer()) return fmt::format("{}", *read);
    if (const auto read = MsgpackReader{refused_}.integer()) return fmt::format("{}", *read);
    if (const auto read = MsgpackReader{refused_}.floating()) return name_of_float(*read);
    if (const auto read = MsgpackReader{refused_}.text()) return fmt::format("a string of length {}", read->size());
    if (const auto read = MsgpackReader{refused_}.binary()) return fmt::format("binary of length {}", read->size());
    if (const auto read = MsgpackReader{refused_}.array()) return fmt::format("an array of length {}", *read);
    return std::string{name_of_type(std::to_integer<unsigned>(refused_.front()))};
}

}  // namespace anel
