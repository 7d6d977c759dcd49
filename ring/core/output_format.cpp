#include "ring/core/output_format.hpp"

#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "common/text/json/json_payload.hpp"

namespace anel {

void append_message(std::string& text, OutputFormat format, const OutputLine& line) {
    if (!is_jsonl(format)) {
        append_parts(text, "Container ", line.node.value, " \nMensagem: ");
        append_escaped(text, line.message.payload);
        text += '\n';
        return;
    }
    append_parts(text, R"({"sequence":)", line.sequence.value, R"(,"round":)", line.round.value, R"(,"time":")");
    text += line.time;
    append_parts(text, R"(","node":)", line.node.value, ",");
    append_json_member(text, "client", line.client_id);
    append_parts(text, R"(,"client_sequence":)", line.client_sequence.value, R"(,"timestamp":)", line.message.timestamp,
                 ",");
    append_payload_members(text, line.message.payload);
    text += "}\n";
}

void append_round_end(std::string& text, OutputFormat format) {
    if (!is_jsonl(format)) text += classic_separator;
}

}  // namespace anel
