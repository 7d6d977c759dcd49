// Gets the messages back from the text of a round, in either format: the reverse of ring/core/output_format.hpp.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "anel/ids.hpp"

namespace anel {

/// The messages of a round, or some of them in a row, as the output has them.
struct RoundText {
    Round round;
    WallTime wall_us = 0;
    std::uint64_t hash = 0;  ///< for the cursor after any of these messages
    Sequence first;
    std::uint64_t count = 0;
    std::string_view text;  ///< with the round's last message comes the line that ends the round

    [[nodiscard]] Sequence last() const { return {first.value + count - 1}; }
    /// Only the first `messages`, or all if there are no more.
    [[nodiscard]] RoundText front(std::uint64_t messages) const;
    /// Without the first `messages`.
    [[nodiscard]] RoundText without(std::uint64_t messages) const;
    /// How many of the messages begin within the first `bytes` of the text.
    [[nodiscard]] std::uint64_t messages_before(std::size_t bytes) const;
    friend bool operator==(const RoundText&, const RoundText&) = default;
};

/// A message as it was pushed. Its views are valid until the parser is asked again.
class ParsedMessage {
public:
    /// What only the format `jsonl` has.
    struct ClientFields {
        std::string_view client_id;
        ClientSequence client_sequence;
        Timestamp timestamp = 0;
    };
    Sequence sequence;
    NodeId node;
    std::optional<ClientFields> client;
    std::string_view text;   ///< its one or two lines in the output
    bool is_base64 = false;  ///< the text has the payload as base64; otherwise with escapes

    /// The bytes that were pushed. They are decoded on the first call, because many readers never need them.
    /// None: the text is not what the ring writes, and the parser's is_whole() is false from then on.
    [[nodiscard]] std::optional<std::string_view> payload() const;

private:
    friend class MessageParser;
    std::string_view encoded_;
    mutable std::optional<std::string_view> payload_;  ///< none: not decoded yet
    mutable std::string buffer_;
    mutable bool is_malformed_ = false;
};

class MessageParser {
public:
    explicit MessageParser(const RoundText& round) : rest_{round.text}, next_{round.first}, left_{round.count} {}

    /// The next message; nullptr: there are no more, or the text is not what the ring writes.
    [[nodiscard]] const ParsedMessage* next();
    /// Whether all messages were read, and the text has nothing else.
    [[nodiscard]] bool is_whole() const;

private:
    [[nodiscard]] bool parse_classic(std::string_view& text);
    [[nodiscard]] bool parse_jsonl(std::string_view& text);

    std::string_view rest_;
    Sequence next_;
    std::uint64_t left_;
    ParsedMessage message_;
    std::string client_id_;  ///< if the text has it with escapes
};

}  // namespace anel
