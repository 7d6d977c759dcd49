// The optional frame before a plain text message, such as "key=order-17 time=5" (docs/reference/protocol.md, section 1.9).
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "anel/ids.hpp"
#include "common/base/result.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/lines.hpp"

namespace anel {

struct TextOptions {
    std::string_view key;  ///< the idempotency key, or empty; points into the frame
    std::optional<Timestamp> time;
};

/// Whether the sender meant this frame as options, even if it made a mistake in them.
[[nodiscard]] inline bool starts_with_option(std::string_view frame) {
    return frame.starts_with("key=") || frame.starts_with("time=");
}

/// Fails with `malformed`, and a text for the sender.
inline Result<TextOptions> parse_text_options(std::string_view frame) {
    const auto bad = [](const char* text) { return failure(ErrorCode::malformed, text); };
    const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == 0x7f; };
    TextOptions options;
    do {
        auto value = take_until(' ', frame);
        const auto name = take_until('=', value);
        if (name == "key" && options.key.empty()) {
            if (value.empty() || value.size() > limits::idempotency_key_bytes_max ||
                std::ranges::any_of(value, is_control))
                return bad("the option key= must have 1 to 255 bytes, without spaces or control characters");
            options.key = value;
        } else if (name == "time" && !options.time) {
            options.time = parse_number<Timestamp>(value);
            if (!options.time)
                return bad("the option time= must be a 64-bit whole number, such as microseconds since 1970");
        } else {
            return bad("the options must be key=KEY and time=NUMBER, each at most once, with one space between them");
        }
    } while (!frame.empty());
    return options;
}

}  // namespace anel
