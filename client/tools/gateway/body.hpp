// Splits the body of a request into events, and turns those into messages.
#pragma once

#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/tools/send/decompressor.hpp"
#include "client/tools/send/pieces.hpp"
#include "common/base/result.hpp"

namespace anel::command {

struct BodyFormat {
    enum class Split {
        message,  ///< the body is one event, byte for byte
        lines,    ///< each line is an event, even if empty; the final line feed is optional
        array,    ///< each element of a JSON array is an event, with whitespace removed
    };
    Split split = Split::message;
    std::string key{};  ///< if set, the body is an object, and this member contains the array
    std::optional<Compression> compression{};
    std::string headers{};  ///< an optional JSON object to store with each event
};

/// A request body. Its messages are returned in batches, so that memory use does not grow with the message count.
class Body {
public:
    /// How many events could not be stored as one well-formed message each.
    struct Irregular {
        std::uint64_t oversized = 0;     ///< split into pieces by take()
        std::uint64_t invalid_utf8 = 0;  ///< array elements with invalid UTF-8, which are stored unchanged
    };
    struct Batch {
        std::vector<std::string_view> messages;  ///< views into the Body or `wrapped`
        std::forward_list<std::string> wrapped;  ///< events with their headers, and pieces with their marks
    };

    /// Fails with `malformed` or `too_large`, and a one-line message for the sender.
    /// @param bytes_max  the size limit after decompression
    [[nodiscard]] static Result<Body> parse(std::string body, BodyFormat format, std::size_t bytes_max);

    /// Returns the next batch. Lines and elements longer than `message_bytes` are split. Fails with `too_large` if the
    /// body is a single message that exceeds the limit.
    [[nodiscard]] Result<Batch> take(std::size_t message_bytes);
    [[nodiscard]] bool is_taken() const { return taken_ == text_.size() && split_.event.empty(); }

    /// Returns the stored headers and the decompressed body, as two strings of which the first shows where it ends.
    [[nodiscard]] std::pair<std::string, std::string_view> identity() const;
    [[nodiscard]] std::size_t bytes() const { return text_.size() + format_.headers.size(); }
    [[nodiscard]] const Irregular& irregular() const { return irregular_; }

private:
    /// An event that is being returned in pieces.
    struct Split {
        std::string event{};
        std::size_t taken = 0;
        PieceLink link{};
    };
    [[nodiscard]] std::string take_piece(std::size_t message_bytes);

    BodyFormat format_;
    std::string text_;           ///< decompressed; an array is rewritten as one line per element
    std::size_t json_hash_ = 0;  ///< the hash of the original JSON text
    std::size_t taken_ = 0;      ///< the number of bytes consumed from `text_`
    Split split_;
    Irregular irregular_;
};

}  // namespace anel::command
