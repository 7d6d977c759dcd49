#include "common/protocol/msgpack/field_reader.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <format>
#include <msgpack.hpp>

namespace anel {
namespace {

// These exclusive bounds are exactly representable as doubles, unlike INT64_MAX and UINT64_MAX.
constexpr double two_to_63 = 0x1p63;
constexpr double two_to_64 = 0x1p64;

/// Returns false for NaN and infinity.
bool is_whole(double value) { return std::trunc(value) == value && std::isfinite(value); }

/// Uses an exponent only for a number with more digits than a double keeps.
std::string whole_text(double value) {
    std::array<char, 32> text;
    const auto form = std::abs(value) < 1e16 ? std::chars_format::fixed : std::chars_format::scientific;
    return {text.data(), std::to_chars(text.begin(), text.end(), value, form).ptr};
}

/// One value, or the header of an array or a map. It is a visitor for msgpack-c that stops the parser at once.
struct ParsedValue : msgpack::null_visitor {
    enum class Type { truncated, invalid, nil, boolean, natural, negative, floating, str, bin, extension, array, map };
    Type type = Type::truncated;
    std::uint64_t number = 0;  ///< the bits of an integer, or a length
    double real = 0;
    const char* data = nullptr;
    std::size_t encoded_bytes = 0;

    bool visit_nil() { return set(Type::nil); }
    bool visit_boolean(bool) { return set(Type::boolean); }
    bool visit_positive_integer(std::uint64_t value) { return set(Type::natural, value); }
    /// Despite its name, this is called for every signed encoding.
    bool visit_negative_integer(std::int64_t value) {
        return set(value < 0 ? Type::negative : Type::natural, static_cast<std::uint64_t>(value));
    }
    bool visit_float32(float value) { return visit_float64(value); }
    bool visit_float64(double value) {
        real = value;
        return set(Type::floating);
    }
    bool visit_str(const char* text, std::uint32_t size) { return set(Type::str, size, text); }
    bool visit_bin(const char* bytes, std::uint32_t size) { return set(Type::bin, size, bytes); }
    bool visit_ext(const char*, std::uint32_t) { return set(Type::extension); }
    bool start_array(std::uint32_t size) { return set(Type::array, size); }
    bool start_map(std::uint32_t size) { return set(Type::map, size); }
    void parse_error(std::size_t, std::size_t) { set(Type::invalid); }

    bool set(Type found, std::uint64_t value = 0, const char* bytes = nullptr) {
        type = found;
        number = value;
        data = bytes;
        return false;
    }
    /// The number of values that belong to this header.
    [[nodiscard]] std::uint64_t elements() const {
        return type == Type::array ? number : type == Type::map ? 2 * number : 0;
    }
};
using ValueType = ParsedValue::Type;

/// The parser is inlined here, and only here, because it is large and runs three times for each message.
[[gnu::flatten, gnu::noinline]] ParsedValue first_value(BytesView bytes) {
    ParsedValue value;
    std::size_t offset = 0;
    msgpack::v3::parse(as_text(bytes).data(), bytes.size(), offset, value);
    value.encoded_bytes = offset + 1;  // version 3 of the API stops at the value's last byte
    // Each element needs at least one byte.
    if (value.encoded_bytes + value.elements() > bytes.size()) value.type = ValueType::truncated;
    return value;
}

std::optional<std::uint64_t> as_unsigned(const ParsedValue& value) {
    if (value.type == ValueType::natural) return value.number;
    if (value.type != ValueType::floating || !is_whole(value.real) || value.real < 0 || value.real >= two_to_64)
        return std::nullopt;
    return static_cast<std::uint64_t>(value.real);
}

std::optional<std::int64_t> as_signed(const ParsedValue& value) {
    if (value.type == ValueType::negative || (value.type == ValueType::natural && value.number <= INT64_MAX))
        return static_cast<std::int64_t>(value.number);
    if (value.type != ValueType::floating || !(value.real >= -two_to_63 && value.real < two_to_63)) return std::nullopt;
    return static_cast<std::int64_t>(std::floor(value.real));
}

std::string describe(const ParsedValue& value) {
    switch (value.type) {
        case ValueType::truncated: break;
        case ValueType::invalid: return "not a msgpack value";
        case ValueType::nil: return "nil";
        case ValueType::boolean: return "a boolean";
        case ValueType::natural: return std::to_string(value.number);
        case ValueType::negative: return std::to_string(static_cast<std::int64_t>(value.number));
        case ValueType::floating:
            if (!std::isfinite(value.real)) return "a float that is not finite";
            return is_whole(value.real) ? whole_text(value.real) : "a float with a fraction";
        case ValueType::str: return std::format("a string of length {}", value.number);
        case ValueType::bin: return std::format("binary of length {}", value.number);
        case ValueType::extension: return "an extension";
        case ValueType::array: return std::format("an array of length {}", value.number);
        case ValueType::map: return "a map";
    }
    return "cut off by the end of the frame";
}

}  // namespace

template <class Field>
std::optional<Field> FieldReader::read(const auto& convert) {
    const auto value = first_value(rest_);
    if (const auto field = convert(value)) {
        rest_ = rest_.subspan(value.encoded_bytes);
        return static_cast<Field>(*field);
    }
    if (ok()) refused_ = rest_;
    rest_ = {};
    return std::nullopt;
}

std::optional<std::uint32_t> FieldReader::array(std::uint32_t least, std::uint32_t most) {
    return read<std::uint32_t>([&](const ParsedValue& value) {
        const bool fits = value.type == ValueType::array && value.number >= least && value.number <= most;
        return fits ? std::optional{value.number} : std::nullopt;
    });
}

std::optional<std::uint32_t> FieldReader::map() {
    return read<std::uint32_t>([](const ParsedValue& value) {
        return value.type == ValueType::map ? std::optional{value.number} : std::nullopt;
    });
}

std::optional<std::uint64_t> FieldReader::number(std::uint64_t least) {
    return read<std::uint64_t>([&](const ParsedValue& value) {
        const auto whole = as_unsigned(value);
        return whole >= least ? whole : std::nullopt;
    });
}

std::optional<std::uint64_t> FieldReader::random_bits() {
    return read<std::uint64_t>([](const ParsedValue& value) {
        const auto bits = as_unsigned(value).value_or(static_cast<std::uint64_t>(as_signed(value).value_or(0)));
        return bits != 0 && is_whole(value.real) ? std::optional{bits} : std::nullopt;
    });
}

std::optional<std::int64_t> FieldReader::timestamp() {
    return read<std::int64_t>([](const ParsedValue& value) { return as_signed(value); });
}

std::optional<std::string_view> FieldReader::text(std::size_t least, std::size_t most) {
    return read<std::string_view>([&](const ParsedValue& value) -> std::optional<std::string_view> {
        if (value.type != ValueType::str && value.type != ValueType::bin) return std::nullopt;
        if (value.number < least || value.number > most) return std::nullopt;
        return value.number == 0 ? "" : std::string_view{value.data, value.number};  // msgpack-c may give null
    });
}

bool FieldReader::skip(std::uint64_t count) {
    const auto elements = [](const ParsedValue& value) {
        const bool is_broken = value.type == ValueType::truncated || value.type == ValueType::invalid;
        return is_broken ? std::nullopt : std::optional{value.elements()};
    };
    for (; count > 0 && ok(); --count) count += read<std::uint64_t>(elements).value_or(0);
    return ok();
}

Result<FieldReader::Head> FieldReader::head(std::uint64_t version, std::string_view name) {
    const auto elements = array(2);
    if (!elements) return wrong(name, std::format("an array [{}, kind, ...]", version));
    const auto sent = number();
    if (!sent) return wrong("the version", std::to_string(version));
    if (*sent != version) {
        return failure(ErrorCode::unsupported,
                       std::format("version {} is not supported, only version {}", *sent, version));
    }
    const auto kind = text();
    if (!kind) return wrong("the kind", "a string");
    return Head{*kind, *elements - 2};
}

std::unexpected<Error> FieldReader::wrong(std::string_view field, std::string_view allowed) const {
    const auto found = ok() || refused_->empty() ? "missing" : describe(first_value(*refused_));
    return failure(ErrorCode::malformed, std::format("{} is {}; it must be {}", field, found, allowed));
}

}  // namespace anel
