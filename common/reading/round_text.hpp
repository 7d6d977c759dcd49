// Parses a round's text back into messages. This is the inverse of ring/core/output_format.hpp.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "anel/ids.hpp"

namespace anel {

/// Consecutive messages from one round, as they appear in the output.
struct RoundText {
    Round round;
    WallTime wall_us = 0;
    std::uint64_t hash = 0;  ///< the round's hash, which is used in cursors
    Sequence first;
    std::uint64_t count = 0;
    /// The raw text. The separator line that ends a round counts as part of the round's last message.
    std::string_view text;

    [[nodiscard]] Sequence last() const { return {first.value + count - 1}; }
    /// Returns a prefix that contains at most the given number of messages.
    [[nodiscard]] RoundText front(std::uint64_t messages) const;
    /// Returns the remainder after skipping the given number of messages.
    [[nodiscard]] RoundText without(std::uint64_t messages) const;
    /// Counts the messages that start before the offset `bytes` in the text.
    [[nodiscard]] std::uint64_t messages_before(std::size_t bytes) const;
    [[nodiscard]] std::uint64_t count_erased() const;
    friend bool operator==(const RoundText&, const RoundText&) = default;
};

/// A parsed message. Its views are valid until the next call to MessageParser::next().
class ParsedMessage {
public:
    /// Fields that only exist in the `jsonl` format.
    struct ClientFields {
        std::string_view client_id;
        ClientSequence client_sequence;
        Timestamp timestamp = 0;
        std::string_view time;  ///< the round's time as the line has it; empty in some lines of formats 1 to 7
    };
    Sequence sequence;
    NodeId node;
    WallTime wall_us = 0;  ///< of its round, or 0 if that is unknown
    std::optional<ClientFields> client;
    std::string_view text;            ///< the message's raw lines in the output
    bool is_base64 = false;           ///< true if the payload is base64-encoded rather than escaped
    bool is_verbatim_object = false;  ///< the payload is the line's `json`, which its writer has checked
    bool is_erased = false;           ///< it has only its sequence and its text; see erased_line.hpp
    bool has_old_head = false;  ///< a `jsonl` line of formats 1 to 7, with `container` for `node`, and perhaps no time

    /// Returns the original payload. It is decoded lazily, because many readers never need it. If the encoding is
    /// invalid, returns nullopt and causes the parser's is_whole() to return false.
    [[nodiscard]] std::optional<std::string_view> payload() const;

private:
    friend class MessageParser;
    std::string_view encoded_;
    mutable std::optional<std::string_view> payload_;  ///< unset until decoded
    mutable std::string buffer_;
    mutable bool is_malformed_ = false;
};

enum class Erased { skip, keep };

class MessageParser {
public:
    explicit MessageParser(const RoundText& round, Erased erased = Erased::skip)
        : rest_{round.text}, next_{round.first}, left_{round.count}, erased_{erased} {
        message_.wall_us = round.wall_us;
    }

    /// Returns the next message, or nullptr if there are no more or the text is malformed.
    [[nodiscard]] const ParsedMessage* next();
    /// Skips the messages that end before this byte of the text, without parsing them. It never skips the last one.
    void skip_to(const char* byte);
    /// Returns true if all messages were parsed and no unexpected text remains.
    [[nodiscard]] bool is_whole() const;

private:
    [[nodiscard]] bool parse_erased(std::string_view& text);
    [[nodiscard]] bool parse_classic(std::string_view& text);
    [[nodiscard]] bool parse_jsonl(std::string_view& text);
    /// @param members  the rest of a `jsonl` line after its timestamp, without the closing brace
    [[nodiscard]] bool parse_payload(std::string_view members);

    std::string_view rest_;
    Sequence next_;
    std::uint64_t left_;
    Erased erased_;
    ParsedMessage message_;
    std::string client_id_;  ///< buffer for a client id that had to be unescaped
};

}  // namespace anel
