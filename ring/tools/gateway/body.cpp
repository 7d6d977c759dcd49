#include "ring/tools/gateway/body.hpp"

#include <fmt/format.h>

#include "common/escape.hpp"
#include "common/lines.hpp"
#include "common/plural.hpp"
#include "common/try.hpp"
#include "ring/tools/cli/json_scanner.hpp"
#include "ring/tools/send/decompressor.hpp"

namespace anel::command {
namespace {

using Views = std::vector<std::string_view>;

/// An audit event must not be refused because of what its subject has put into it. So the rules are lenient: Go's
/// encoding/json allows 10,000 levels, and JavaScript writes lone surrogates.
constexpr JsonScanner::Rules element_rules{.depth_max = 10'100, .allows_lone_surrogates = true};

Result<void> add_message(Views& messages, std::string_view message) {
    if (messages.size() == request_messages_max)
        return failure(ErrorCode::too_large, fmt::format("a request may have {} messages", request_messages_max));
    messages.push_back(message);
    return {};
}

Result<Views> lines_of_body(std::string_view text) {
    Views lines;
    while (!text.empty()) ANEL_TRY(add_message(lines, take_until('\n', text)));
    return lines;
}

tl::unexpected<Error> invalid_json(const JsonScanner& json) {
    return failure(ErrorCode::malformed,
                   fmt::format("the body is not valid JSON: error after {}", plural(json.offset(), "byte")));
}

Result<Views> take_array(JsonScanner& json, const std::string& what) {
    if (!json.take_mark('[')) return failure(ErrorCode::malformed, what + " is not a JSON array");
    Views elements;
    if (json.take_mark(']')) return elements;
    do {
        const auto element = json.take_value();
        if (!element) return invalid_json(json);
        ANEL_TRY(add_message(elements, *element));
    } while (json.take_mark(','));
    if (!json.take_mark(']')) return invalid_json(json);
    return elements;
}

Result<Views> take_array_member(JsonScanner& json, const std::string& key) {
    const auto no_member =
        failure(ErrorCode::malformed, fmt::format("the body is not a JSON object with the key \"{}\"", key));
    if (!json.take_mark('{') || json.take_mark('}')) return no_member;
    const auto what = fmt::format("the key \"{}\"", key);
    std::optional<Views> elements;
    do {
        const auto name = json.take_key();
        if (name == key && elements) return failure(ErrorCode::malformed, "the body has " + what + " twice");
        if (name == key) elements = ANEL_TRY(take_array(json, "the value of " + what));
        else if (!name || !json.take_value()) return invalid_json(json);
    } while (json.take_mark(','));
    if (!json.take_mark('}')) return invalid_json(json);
    if (!elements) return no_member;
    return std::move(*elements);
}

/// Removes the whitespace between the tokens of a valid JSON value, in place. @return what is left
std::string_view compact(std::span<char> value) {
    std::size_t size = 0;
    bool is_in_string = false;
    for (std::size_t at = 0; at < value.size(); ++at) {
        const char byte = value[at];
        if (!is_in_string && static_cast<unsigned char>(byte) <= ' ') continue;
        value[size++] = byte;
        if (byte == '"') is_in_string = !is_in_string;
        else if (byte == '\\') value[size++] = value[++at];
    }
    return {value.data(), size};
}

Result<Views> elements_of_body(std::string& text, const std::string& key) {
    if (!is_utf8(text)) return failure(ErrorCode::malformed, "the body is not valid JSON: it is not UTF-8");
    JsonScanner json{text, element_rules};
    auto elements = ANEL_TRY(key.empty() ? take_array(json, "the body") : take_array_member(json, key));
    if (!json.is_at_end()) return invalid_json(json);
    for (auto& element : elements) element = compact({text.data() + (element.data() - text.data()), element.size()});
    return elements;
}

}  // namespace

Result<BodyMessages> split_body(std::string body, const BodyFormat& format, std::size_t bytes_max) {
    if (format.is_gzip && !body.empty()) body = ANEL_TRY(gunzip(body, bytes_max));
    // curl --retry repeats an upload from a pipe with an empty body. A 200 for that would hide the loss.
    if (body.empty()) return failure(ErrorCode::malformed, "the body is empty");
    BodyMessages split{std::make_unique<std::string>(std::move(body))};
    switch (format.split) {
        case BodyFormat::Split::message: split.messages = {*split.text}; break;
        case BodyFormat::Split::lines: split.messages = ANEL_TRY(lines_of_body(*split.text)); break;
        case BodyFormat::Split::array: split.messages = ANEL_TRY(elements_of_body(*split.text, format.key)); break;
    }
    return split;
}

}  // namespace anel::command
