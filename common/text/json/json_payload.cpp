#include "common/text/json/json_payload.hpp"

#include "common/text/escape.hpp"
#include "common/text/json/json_scanner.hpp"

namespace anel {
namespace {

/// A string needs at most six bytes for each byte of the payload, and a node's memory budget relies on that.
constexpr std::size_t payload_growth_max = 6;

/// Returns the sanitized text without surrounding whitespace, if it is one object. Does not check UTF-8.
std::optional<std::string_view> take_only_object(JsonScanner& json) {
    if (!JsonScanner{json}.take_mark('{')) return std::nullopt;
    const auto object = json.take_value();
    const auto end = json.offset();
    if (!object || !json.is_at_end()) return std::nullopt;
    return json.sanitized().substr(end - object->size(), object->size());
}

}  // namespace

bool is_json_object(std::string_view payload, int depth_max) {
    JsonScanner scanner{payload, {.depth_max = depth_max}};
    return take_only_object(scanner) && is_utf8(payload);
}

void append_payload_members(std::string& line, std::string_view payload) {
    constexpr std::string_view key = R"("json":)";
    JsonScanner scanner{payload, {.depth_max = payload_depth_max, .is_cautious = true}};
    const auto object = take_only_object(scanner);
    if (!object) return append_json_member(line, "message", payload);
    const auto begin = line.size();
    const bool is_text = append_json_on_one_line(line.append(key), *object);
    const auto written = std::string_view{line}.substr(begin + key.size());
    if (written == payload) return;
    // `message` comes first, so that readers never have to look for the end of the object.
    const std::string json{written};
    line.resize(begin);
    append_json_member(line, "message", payload);
    const auto value_bytes = line.size() - begin - std::string_view{R"("message":"")"}.size() + json.size();
    if (is_text && value_bytes <= payload_growth_max * payload.size()) line.append(",").append(key).append(json);
}

}  // namespace anel
