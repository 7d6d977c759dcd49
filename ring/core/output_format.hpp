// The text of output.txt: how a message looks in it, and what ends a round.
#pragma once

#include <string>
#include <string_view>

#include "anel/ids.hpp"
#include "common/client_protocol.hpp"
#include "ring/core/config.hpp"

namespace anel {

struct OutputLine {
    NodeId node;  ///< the node that took the message
    std::string_view client_id;
    ClientSequence client_sequence;
    Sequence sequence;
    Round round;
    Message message;
    std::string_view time{};  ///< of the round, as utc_text() writes it; only `jsonl` has it
};

/// Appends one message. Control characters, line breaks, backslashes and bytes that are not UTF-8 are escaped, so no
/// payload can look like a line of the ring. For example, a payload with a line feed and 56 '#' after it stays one
/// line, with `\n` in it.
void append_message(std::string& text, OutputFormat format, const OutputLine& line);

/// Appends what ends a round that has messages (classic: a line of 56 '#'; jsonl: nothing).
void append_round_end(std::string& text, OutputFormat format);

/// An estimate of how much append_message() adds to a payload. It is rather too high.
constexpr std::size_t usual_bytes_around_message(OutputFormat format) {
    return format == OutputFormat::classic ? 32 : 224;
}

}  // namespace anel
