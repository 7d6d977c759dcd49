// Turns the body of a request into messages.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/result.hpp"

namespace anel::command {

/// This bounds the answer, too, which has a number for each message.
inline constexpr std::size_t request_messages_max = 100'000;

struct BodyFormat {
    enum class Split {
        message,  ///< the body is one message, byte for byte
        lines,    ///< each line is one, also an empty one; the last needs no line feed
        array,    ///< each element of a JSON array is one, without the whitespace between its tokens
    };
    Split split = Split::message;
    std::string key{};  ///< not empty: the body is an object, and the array is its member of this name
    bool is_gzip = false;
};

struct BodyMessages {
    std::unique_ptr<std::string> text;  ///< what `messages` point into
    std::vector<std::string_view> messages{};
};

/// @param bytes_max  the most that gzip data may expand to
/// @return `malformed` or `too_large`, with one line for the sender
[[nodiscard]] Result<BodyMessages> split_body(std::string body, const BodyFormat& format, std::size_t bytes_max);

}  // namespace anel::command
