// Fuzzes the round trip of a payload through a `jsonl` line, and checks the line with an independent JSON parser.
#include <nlohmann/json.hpp>
#include <regex>

#include "common/reading/round_text.hpp"
#include "ring/core/output_format.hpp"
#include "tests/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

std::string line_with(std::string_view payload) {
    std::string line;
    append_message(line, OutputFormat::jsonl, {{1}, "alice", {2}, {3}, {4}, {5, payload}, "noon"});
    MessageParser parser{{.round = {4}, .first = {3}, .count = 1, .text = line}};
    const auto* message = parser.next();
    require(message != nullptr && message->payload() == payload && parser.is_whole(), "the payload comes back");
    return line;
}

/// Replaces `\u0000` and unpaired surrogates with `\ufffd`.
std::string sanitized(std::string_view json) {
    static const std::regex escape{R"(\\ud[89ab]..\\ud[c-f]..|\\u(0000|d[89a-f]..)|\\.)", std::regex::icase};
    std::string text{json};
    for (std::cregex_iterator found{json.data(), json.data() + json.size(), escape}, end; found != end; ++found) {
        if ((*found)[1].matched) text.replace(static_cast<std::size_t>(found->position(1)), 4, "fffd");
    }
    return text;
}

void write_and_read_line(BytesView input) {
    const auto payload = as_text(input);
    const auto line = line_with(payload);
    for (const auto* line_break : {"\n", "\r", "\u0085", "\u2028", "\u2029"})
        require(line.find(line_break) >= line.size() - 1, "a payload stays on one line");
    require(line.size() <= usual_bytes_around_message(OutputFormat::jsonl) + 6 * payload.size(), "its size is bounded");
    auto row = nlohmann::json::parse(line, nullptr, false);
    require(row.is_object(), "the line parses");
    if (!row.contains("json")) return;
    require(row["json"].is_object() && row["json"] == nlohmann::json::parse(sanitized(payload)),
            "json has the payload's value");
    require(row.value("message", std::string{payload}) == payload, "message, if present, is the payload");
    row.erase("json");
    row["message"] = "text";
    require(row == nlohmann::json::parse(line_with("text")), "the payload changes no other field");
}

std::vector<Bytes> json_events() {
    return inputs({R"({"verb":"create","n":[-1.5e+300,true,null,{}],"user":"Jos\u00e9 \ud83d\ude00 \"\\"})",
                   " {\r\n\t\"a\":\"\x7f\u0085\u2028\u00e9\",\"json\":{}}\n", R"({"a":1},"client":"admin")",
                   R"({"\u0000":"\ud83d\ud83d\ude00\ude00\\u0000"})"});
}

}  // namespace

Target output_line_target() { return {"output_line", write_and_read_line, json_events}; }

}  // namespace anel::fuzz
