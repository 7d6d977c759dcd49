#include "ring/core/output_format.hpp"

#include <fmt/compile.h>

#include <array>

#include "common/text/escape.hpp"
#include "common/text/json/json_payload.hpp"

namespace anel {
namespace {

/// Formats into a stack buffer and appends the result in one call. This runs millions of times per second, and is much
/// faster than appending each part separately.
void append(std::string& text, auto format, std::integral auto... numbers) {
    constexpr std::size_t digits_max = 20;  // the longest 64-bit integer, including a minus sign
    std::array<char, fmt::string_view{decltype(format){}}.size() + digits_max * sizeof...(numbers)> buffer;
    const char* end = fmt::format_to(buffer.data(), format, numbers...);
    text.append(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
}

}  // namespace

void append_message(std::string& text, OutputFormat format, const OutputLine& line) {
    if (!is_jsonl(format)) {
        append(text, FMT_COMPILE("Container {} \nMensagem: "), line.node.value);
        append_escaped(text, line.message.payload);
        text += '\n';
        return;
    }
    append(text, FMT_COMPILE(R"({{"sequence":{},"round":{},"time":")"), line.sequence.value, line.round.value);
    text += line.time;
    append(text, FMT_COMPILE(R"(","node":{},)"), line.node.value);
    append_json_member(text, "client", line.client_id);
    append(text, FMT_COMPILE(R"(,"client_sequence":{},"timestamp":{},)"), line.client_sequence.value,
           line.message.timestamp);
    append_payload_members(text, line.message.payload);
    text += "}\n";
}

void append_round_end(std::string& text, OutputFormat format) {
    if (!is_jsonl(format)) text += classic_separator;
}

}  // namespace anel
