#include "client/tools/gateway/body.hpp"

#include <fmt/format.h>

#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/cli/console.hpp"
#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/json/json_payload.hpp"
#include "common/text/json/json_scanner.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"

namespace anel::command {
namespace {

/// Parse leniently, so that a user cannot evade an audit log by crafting an event that we reject. Go's encoding/json
/// allows 10,000 levels of nesting, JavaScript writes lone surrogates, and Python writes NaN.
constexpr JsonScanner::Rules element_rules{.depth_max = 10'100, .is_lenient = true};

/// Appends a valid JSON value as a line, without the whitespace between its tokens.
void append_compact_line(std::string& lines, std::string_view value) {
    bool is_in_string = false;
    std::size_t begin = 0;
    for (std::size_t at = 0; at < value.size(); ++at) {
        const char byte = value[at];
        if (!is_in_string && static_cast<unsigned char>(byte) <= ' ') {
            lines.append(value, begin, at - begin);
            begin = at + 1;
        }
        if (byte == '"') is_in_string = !is_in_string;
        else if (byte == '\\') ++at;
    }
    lines.append(value, begin) += '\n';
}

tl::unexpected<Error> invalid_json(const JsonScanner& json) {
    return failure(ErrorCode::malformed,
                   fmt::format("the body is not valid JSON: error after {}", plural(json.offset(), "byte")));
}

/// @return one line per element
Result<std::string> take_array(JsonScanner& json, const std::string& what) {
    if (!json.take_mark('[')) return failure(ErrorCode::malformed, what + " is not a JSON array");
    std::string elements;
    if (json.take_mark(']')) return elements;
    do {
        const auto element = json.take_value();
        if (!element) return invalid_json(json);
        append_compact_line(elements, *element);
    } while (json.take_mark(','));
    if (!json.take_mark(']')) return invalid_json(json);
    return elements;
}

Result<std::string> take_array_member(JsonScanner& json, const std::string& key) {
    const auto no_member =
        failure(ErrorCode::malformed, fmt::format("the body is not a JSON object with the key \"{}\"", printable(key)));
    if (!json.take_mark('{') || json.take_mark('}')) return no_member;
    const auto what = fmt::format("the key \"{}\"", printable(key));
    std::optional<std::string> elements;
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

/// Wraps an event and its request headers in a JSON object. As in `anel read --parse-json`, JSON, text and binary
/// events use different field names, so that each field always has the same type.
std::string with_headers(std::string_view headers, std::string_view event) {
    auto json = fmt::format(R"({{"headers":{},)", headers);
    // JSON needs six bytes for a control character, so a million of them make an event binary.
    const auto is_control = [](char byte) { return static_cast<unsigned char>(byte) < ' '; };
    if (is_json_object(event)) {
        json.append(R"("body":)").append(event);
    } else if (is_utf8(event) && std::ranges::count_if(event, is_control) < 1'000'000) {
        append_json_member(json, "body_text", event);
    } else {
        append_base64(json.append(R"("body_base64":")"), event);
        json += '"';
    }
    json += '}';
    return json;
}

}  // namespace

Result<Body> Body::parse(std::string body, BodyFormat format, std::size_t bytes_max) {
    if (format.compression && !body.empty()) body = ANEL_TRY(decompress(*format.compression, body, bytes_max));
    // An event may consist of headers alone, like a CloudEvent without data.
    if (body.empty() && format.split == BodyFormat::Split::message && !format.headers.empty() && format.headers != "{}")
        body = with_headers(std::exchange(format.headers, {}), {});
    // Reject other empty bodies. When `curl --retry` retries an upload from a pipe, it sends no data, and a 200 response
    // would hide the loss.
    if (body.empty()) return failure(ErrorCode::malformed, "the body is empty");
    Body parsed;
    if (format.split == BodyFormat::Split::array) {
        JsonScanner json{body, element_rules};
        parsed.text_ =
            ANEL_TRY(format.key.empty() ? take_array(json, "the body") : take_array_member(json, format.key));
        if (!json.is_at_end()) return invalid_json(json);
        parsed.json_hash_ = std::hash<std::string>{}(body);
        for (std::string_view rest = parsed.text_; !rest.empty();) {
            if (!is_utf8(take_until('\n', rest))) ++parsed.irregular_.invalid_utf8;
        }
    } else {
        parsed.text_ = std::move(body);
    }
    // Limit the total size of the stored headers. They are repeated for each event, so one small request could
    // otherwise fill the disk.
    if (format.split != BodyFormat::Split::message && !format.headers.empty() &&
        static_cast<std::size_t>(std::ranges::count(parsed.text_, '\n')) * format.headers.size() > 16 * bytes_max)
        return failure(ErrorCode::too_large,
                       fmt::format("the stored headers must not exceed {} bytes", 16 * bytes_max));
    parsed.format_ = std::move(format);
    return parsed;
}

Result<Body::Batch> Body::take(std::size_t message_bytes) {
    constexpr std::size_t events_max = 4096;
    constexpr std::size_t bytes_max = 1 << 20;
    const bool is_single = format_.split == BodyFormat::Split::message;
    Batch batch;
    auto& [messages, wrapped] = batch;
    for (std::size_t bytes = 0; !is_taken() && messages.size() < events_max && bytes < bytes_max;) {
        if (!split_.event.empty()) {
            bytes += messages.emplace_back(wrapped.emplace_front(take_piece(message_bytes))).size();
            continue;
        }
        auto rest = std::string_view{text_}.substr(taken_);
        auto event = is_single ? std::exchange(rest, {}) : take_until('\n', rest);
        taken_ = text_.size() - rest.size();
        if (!format_.headers.empty()) event = wrapped.emplace_front(with_headers(format_.headers, event));
        if (event.size() > message_bytes && is_single) {
            return failure(ErrorCode::too_large, fmt::format("the message has {} bytes; the ring's limit is {}",
                                                             event.size(), message_bytes));
        }
        if (event.size() > message_bytes) ++irregular_.oversized;
        if (event.size() <= message_bytes && !imitates_piece(event)) bytes += messages.emplace_back(event).size();
        else split_.event = format_.headers.empty() ? std::string{event} : std::move(wrapped.front());
    }
    return batch;
}

std::string Body::take_piece(std::size_t message_bytes) {
    const auto rest = std::string_view{split_.event}.substr(split_.taken);
    const auto piece = next_piece(rest, message_bytes - piece_mark_bytes_max);
    const auto after = piece.size() < rest.size() ? PieceLink{random_number()} : std::nullopt;
    auto message = piece_mark(std::exchange(split_.link, after), after).append(piece);
    split_.taken = after ? split_.taken + piece.size() : 0;
    if (!after) std::string{}.swap(split_.event);
    return message;
}

std::pair<std::string, std::string_view> Body::identity() const {
    return {fmt::format("\n{} {}\n", json_hash_, format_.headers), text_};
}

}  // namespace anel::command
