// Splits the body of a request into events, and turns those into messages.
#pragma once

#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/result.hpp"
#include "ring/tools/send/decompressor.hpp"

namespace anel::command {

struct BodyFormat {
    enum class Split {
        message,  ///< the body is one event, byte for byte
        lines,    ///< each line is one, even if it is empty; the last needs no line feed
        array,    ///< each element of a JSON array is one, without the whitespace between its tokens
    };
    Split split = Split::message;
    std::string key{};  ///< not empty: the body is an object, and the array is its member of this name
    std::optional<Compression> compression{};
    std::string headers{};  ///< not empty: a JSON object to store with each event
};

/// Hands out its messages in batches, so its memory does not depend on how many there are.
class Body {
public:
    /// How many events could not be stored as one well-formed message each.
    struct Irregular {
        std::uint64_t oversized = 0;     ///< cut into pieces by take()
        std::uint64_t invalid_utf8 = 0;  ///< array elements; they are stored unchanged
    };
    struct Batch {
        std::vector<std::string_view> messages;  ///< they point into the Body, or into `wrapped`
        std::forward_list<std::string> wrapped;  ///< events with their headers
    };

    /// @param bytes_max  the most that compressed data may expand to
    /// @return `malformed` or `too_large`, with one line for the sender
    [[nodiscard]] static Result<Body> parse(std::string body, BodyFormat format, std::size_t bytes_max);

    /// The next messages. A line or element longer than `message_bytes` is cut into pieces.
    /// @return `too_large` if the body is a single message that is longer
    [[nodiscard]] Result<Batch> take(std::size_t message_bytes);
    [[nodiscard]] bool is_taken() const { return taken_ == text_.size(); }

    /// Whether the unpacked bodies and the headers to store are equal.
    [[nodiscard]] bool is_same(const Body& other) const;
    [[nodiscard]] std::size_t bytes() const { return text_.size() + format_.headers.size(); }
    [[nodiscard]] const Irregular& irregular() const { return irregular_; }

private:
    BodyFormat format_;
    std::string text_;           ///< unpacked; an array is rewritten as one line per element
    std::size_t json_hash_ = 0;  ///< of the body before that rewrite
    std::size_t taken_ = 0;      ///< bytes of `text_`
    Irregular irregular_;
};

}  // namespace anel::command
