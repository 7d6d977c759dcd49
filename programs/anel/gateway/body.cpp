#include "programs/anel/gateway/body.hpp"

#include <nlohmann/json.hpp>

#include <format>

#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/hash/sha256.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/base64.hpp"
#include "common/text/encoding.hpp"
#include "common/text/escape.hpp"
#include "common/text/json/json_payload.hpp"
#include "common/text/json/json_scanner.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/send/input_format.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

/// Parse leniently, so that a user cannot evade an audit log by crafting an event that we reject. Go's encoding/json
/// allows 10,000 levels of nesting, JavaScript writes lone surrogates, and Python writes NaN.
constexpr JsonScanner::Rules element_rules{.depth_max = 10'100, .is_lenient = true};

constexpr std::size_t request_events_min = 1U << 20U;  ///< a request may always have this many events

// These decide where a body's parts end. If they changed, a retry after an upgrade could skip or repeat events.
constexpr int wrapped_depth_max = 100;  // a deeper event is wrapped as a string, which is longer
constexpr std::size_t part_events_max = 16'384;
constexpr std::size_t piece_text_bytes_max = (1U << 20U) - piece_mark_bytes_max;
constexpr std::size_t part_bytes_max = 2 * piece_text_bytes_max;
static_assert(part_bytes_max + part_events_max * 2 * (piece_mark_bytes_max + 15) < limits::keyed_push_bytes);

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

std::unexpected<Error> invalid_json(const JsonScanner& json) {
    return failure(ErrorCode::malformed,
                   std::format("the body is not valid JSON, or is nested more than {} levels deep: error after {}",
                               element_rules.depth_max, plural(json.offset(), "byte")));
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

/// @param written  the inside of a JSON string
bool is_spelling_of(const std::string& name, std::string_view written) {
    if (written.find('\\') == written.npos) return written == name;
    return nlohmann::json::parse(std::format(R"("{}")", written), nullptr, false) == name;
}

Result<std::string> take_array_member(JsonScanner& json, const std::string& key) {
    const auto no_member =
        failure(ErrorCode::malformed, std::format("the body is not a JSON object with the key \"{}\"", printable(key)));
    if (!json.take_mark('{') || json.take_mark('}')) return no_member;
    const auto what = std::format("the key \"{}\"", printable(key));
    std::optional<std::string> elements;
    do {
        const auto name = json.take_key();
        const bool is_key = name && is_spelling_of(key, *name);
        if (is_key && elements) return failure(ErrorCode::malformed, "the body has " + what + " twice");
        if (is_key) elements = ANEL_TRY(take_array(json, "the value of " + what));
        else if (!name || !json.take_value()) return invalid_json(json);
    } while (json.take_mark(','));
    if (!json.take_mark('}')) return invalid_json(json);
    if (!elements) return no_member;
    return std::move(*elements);
}

/// Wraps an event and its request headers in a JSON object. As in `anel read --parse-json`, JSON, text and binary
/// events use different field names, so that each field always has the same type.
std::string with_headers(std::string_view headers, std::string_view event) {
    auto json = std::format(R"({{"headers":{},)", headers);
    // JSON needs six bytes for a control character, so a million of them make an event binary.
    const auto is_control = [](char byte) { return static_cast<unsigned char>(byte) < ' '; };
    if (is_json_object(event, wrapped_depth_max)) {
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

Result<Body> Body::parse(std::string body, BodyFormat format, std::size_t bytes_max, std::string_view sender) {
    if (format.compression && !body.empty()) body = ANEL_TRY(decompress(*format.compression, body, bytes_max));
    if (body.empty()) {
        if (!format.may_be_empty) return failure(ErrorCode::malformed, "the body is empty");
        format.split = BodyFormat::Split::message;
    }
    Body parsed;
    parsed.set_key(body, format, sender);
    if (body.empty()) {
        body = with_headers(std::exchange(format.headers, {}), {});
        format.first_lines.clear();
    }
    if (format.split == BodyFormat::Split::message) parsed.text_ = std::move(body);
    else ANEL_TRY(parsed.set_text(std::move(body), format, bytes_max));
    parsed.format_ = std::move(format);
    return parsed;
}

Result<void> Body::set_text(std::string body, const BodyFormat& format, std::size_t bytes_max) {
    if (const auto found = format_of(body)) {
        const bool has_codec = found->kind == InputFormat::Kind::gzip || found->kind == InputFormat::Kind::zstd;
        if (has_codec && !format.compression) {
            return failure(ErrorCode::unsupported, std::format("the body is compressed with {}", found->name),
                           std::format("add the header Content-Encoding: {}", found->name));
        }
        if (found->kind != InputFormat::Kind::utf16) ANEL_TRY(check_is_text(body, "the body"));
    }
    text_ = ANEL_TRY(as_utf8(std::move(body), "the body"));
    if (without_utf8_mark(text_).empty()) return failure(ErrorCode::malformed, "the body is empty");
    if (format.split == BodyFormat::Split::array) {
        JsonScanner json{without_utf8_mark(text_), element_rules};
        auto elements =
            ANEL_TRY(format.key.empty() ? take_array(json, "the body") : take_array_member(json, format.key));
        if (!json.is_at_end()) return invalid_json(json);
        text_ = std::move(elements);
    }
    // Each event is stored with its own fields and headers, so one small request could otherwise fill the disk.
    const auto events = static_cast<std::size_t>(std::ranges::count(text_, '\n')) + (text_.ends_with('\n') ? 0 : 1);
    if (const auto most = std::max(request_events_min, bytes_max / 64); events > most) {
        return failure(ErrorCode::too_large, std::format("the body has {} events; the limit is {}", events, most),
                       "send them in several requests");
    }
    if (events * format.headers.size() > 16 * bytes_max) {
        return failure(ErrorCode::too_large,
                       std::format("the stored headers must not exceed {} bytes", 16 * bytes_max));
    }
    for (std::string_view rest = is_utf8(text_) ? "" : std::string_view{text_}; !rest.empty();) {
        if (!is_utf8(take_until('\n', rest))) ++irregular_.invalid_utf8;
    }
    return {};
}

void Body::set_key(std::string_view body, const BodyFormat& format, std::string_view sender) {
    const auto& source = format.key_source;
    if (source.headers.empty() && (!source.has_body || body.empty())) return;
    if (format.split == BodyFormat::Split::message) {
        // The stored headers are left out, because webhooks change some of them in a redelivery.
        fingerprint_ = hash_bytes(sha256({body}));
    } else {
        const auto sizes = std::format("{} {}\n", format.key.size(), format.first_lines.size());
        fingerprint_ = format.split == BodyFormat::Split::lines ? "lines" : "array";
        fingerprint_ += hash_bytes(sha256({sizes, format.key, format.first_lines, body}));
    }
    key_ = source.has_body ? source.headers + "\nbody " + fingerprint_ : source.headers;
    link_seed_ = std::format("{}\n{}{}", sender, key_, fingerprint_);
}

Result<Body::Batch> Body::take(std::size_t message_bytes) {
    const bool is_single = format_.split == BodyFormat::Split::message;
    Batch batch;
    if (long_.has_more()) {
        long_.taken = add_pieces(batch, long_.text, long_.trim, long_.taken, message_bytes);
        return batch;
    }
    long_ = {};
    for (std::size_t events = 0, bytes = 0; taken_ < text_.size() && events < part_events_max; ++events) {
        auto rest = std::string_view{text_}.substr(taken_);
        auto raw = is_single ? std::exchange(rest, {}) : take_until('\n', rest);
        Trim trim;
        if (format_.split == BodyFormat::Split::lines) {
            trim = {taken_ == 0 ? raw.size() - without_utf8_mark(raw).size() : 0,
                    taken_ + raw.size() < text_.size() && raw.ends_with('\r') ? 1U : 0U};
        }
        auto event = raw.substr(trim.front, raw.size() - trim.front - trim.back);
        if (!format_.headers.empty()) {
            const bool is_same = event.size() == raw.size() && format_.headers == format_.first_lines;
            event = batch.wrapped.emplace_front(with_headers(format_.headers, event));
            raw = is_same ? event : batch.wrapped.emplace_front(with_headers(format_.first_lines, raw));
            trim = {};
        }
        if (event.size() > message_bytes && is_single) {
            return failure(ErrorCode::too_large, std::format("the message has {} bytes; the ring's limit is {}",
                                                             event.size(), message_bytes));
        }
        bytes += raw.size();
        if (events > 0 && bytes > part_bytes_max) break;
        taken_ = text_.size() - rest.size();
        if (event.size() > message_bytes) ++irregular_.oversized;
        const bool is_whole = event.size() <= message_bytes && !imitates_piece(event);
        const bool is_long = raw.size() > part_bytes_max;
        if (is_whole) batch.messages.push_back(event);
        else if (is_long) add_pieces(batch, raw, trim, 0, message_bytes);
        else
            for (std::size_t from = 0; from < event.size();) from = add_pieces(batch, event, {}, from, message_bytes);
        if (!is_long) continue;
        long_ = {std::string{raw}, next_piece(raw, part_bytes_max).size(), is_whole, trim};
        break;
    }
    return batch;
}

/// A batch that does not finish its event always has at least two pieces.
void Body::stored_as(std::uint64_t messages) { long_.is_whole = messages == 1; }

std::size_t Body::add_pieces(Batch& batch, std::string_view event, Trim trim, std::size_t from,
                             std::size_t message_bytes) {
    if (link_seed_.empty()) link_seed_ = std::to_string(random_number());
    const auto link_at = [&](std::size_t offset) -> PieceLink {
        if (offset == 0 || offset == event.size()) return std::nullopt;
        return hash_words(sha256({std::format("{} {}\n", taken_, offset), link_seed_})).front();
    };
    for (auto rest = next_piece(event.substr(from), part_bytes_max); !rest.empty();) {
        const auto piece = next_piece(rest, std::min(message_bytes - piece_mark_bytes_max, piece_text_bytes_max));
        auto& message = batch.wrapped.emplace_front(piece_mark(link_at(from), link_at(from + piece.size())));
        auto kept = piece.substr(from == 0 ? trim.front : 0);
        if (from + piece.size() == event.size()) kept.remove_suffix(trim.back);
        batch.messages.emplace_back(message.append(kept));
        rest.remove_prefix(piece.size());
        from += piece.size();
    }
    return from;
}

}  // namespace anel::command
