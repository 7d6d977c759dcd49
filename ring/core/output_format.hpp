// Formats messages and round separators for output.txt.
#pragma once

#include <string>
#include <string_view>

#include "anel/ids.hpp"
#include "common/protocol/client_protocol.hpp"
#include "ring/core/config.hpp"

namespace anel {

struct OutputLine {
    NodeId node;  ///< the node that received the message
    std::string_view client_id;
    ClientSequence client_sequence;
    Sequence sequence;
    Round round;
    Message message;
    std::string_view time{};  ///< the round's time, formatted by utc_text(); only used for `jsonl`
};

/// Appends one message. Control characters, line breaks, backslashes and invalid UTF-8 are escaped, so a payload cannot
/// forge another message or a round separator. In `jsonl`, a JSON object stays an object (see json_payload.hpp).
void append_message(std::string& text, OutputFormat format, const OutputLine& line);

/// Appends the separator that follows a non-empty round: a line of 56 '#' characters in `classic`, and nothing in
/// `jsonl`.
void append_round_end(std::string& text, OutputFormat format);

/// Returns a generous estimate of the bytes that append_message() adds to a payload.
constexpr std::size_t usual_bytes_around_message(OutputFormat format) { return is_jsonl(format) ? 224 : 32; }

}  // namespace anel
