#include "common/text/base64.hpp"

#include <array>
#include <cstdint>

namespace anel {
namespace {

constexpr std::string_view base64_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// Maps each character to its value, or to -1 if it is not a base64 digit.
constexpr auto base64_values = [] {
    std::array<int, 256> values{};
    values.fill(-1);
    for (int value = 0; const char digit : base64_digits) values[static_cast<unsigned char>(digit)] = value++;
    return values;
}();

}  // namespace

void append_base64(std::string& text, std::string_view bytes) {
    const std::size_t begin = text.size();
    text.resize(begin + (bytes.size() + 2) / 3 * 4, '=');
    char* to = text.data() + begin;
    const auto append_group = [&](std::size_t size) {
        std::uint32_t bits = 0;
        for (std::size_t at = 0; at < size; ++at)
            bits |= std::uint32_t{static_cast<unsigned char>(bytes[at])} << (16 - 8 * at);
        for (std::size_t at = 0; at <= size; ++at) *to++ = base64_digits[bits >> (18 - 6 * at) & 63U];
    };
    for (; bytes.size() >= 3; bytes.remove_prefix(3)) append_group(3);
    if (!bytes.empty()) append_group(bytes.size());
}

bool append_from_base64(std::string& bytes, std::string_view text) {
    if (text.size() % 4 != 0) return false;
    for (int padding = 0; padding < 2 && text.ends_with('='); ++padding) text.remove_suffix(1);
    std::uint32_t bits = 0;
    unsigned count = 0;
    for (const char digit : text) {
        const int value = base64_values[static_cast<unsigned char>(digit)];
        if (value < 0) return false;
        bits = bits << 6U | static_cast<unsigned>(value);
        count += 6;
        if (count < 8) continue;
        count -= 8;
        bytes += static_cast<char>(bits >> count);
    }
    return true;
}

}  // namespace anel
