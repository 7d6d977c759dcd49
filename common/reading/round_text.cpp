#include "common/reading/round_text.hpp"

#include <charconv>
#include <cstring>

#include "common/protocol/format.hpp"
#include "common/reading/erased_line.hpp"
#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/text_scan.hpp"

namespace anel {
namespace {

/// Skips the first message. Newlines in payloads are escaped, so it is enough to count lines.
void skip_message(std::string_view& text) {
    if (!text.starts_with('{')) take_until('\n', text);
    take_until('\n', text);
}

// The take_* functions consume a prefix of `text`, and return false if it does not match.

/// Always inlined, so that the compiler can optimize memcmp() for a constant length.
[[gnu::always_inline]] inline bool take_prefix(std::string_view& text, std::string_view prefix) {
    if (text.size() < prefix.size() || std::memcmp(text.data(), prefix.data(), prefix.size()) != 0) return false;
    text.remove_prefix(prefix.size());
    return true;
}

bool take_number(std::string_view& text, std::integral auto& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    return error == std::errc{};
}

/// Decodes a value, using `buffer` for the result if necessary. Returns nullopt if the encoding is invalid.
std::optional<std::string_view> decode_value(std::string_view encoded, bool is_base64, std::string& buffer) {
    if (!is_base64 && encoded.find('\\') == std::string_view::npos) return encoded;
    buffer.clear();
    if (is_base64 ? append_from_base64(buffer, encoded) : append_unescaped(buffer, encoded)) return buffer;
    return std::nullopt;
}

/// Finds the end of a JSON string, which is the first quote preceded by an even number of backslashes.
std::size_t closing_quote(std::string_view text) {
    for (auto at = text.find('"'); at != std::string_view::npos; at = text.find('"', at + 1)) {
        std::size_t backslashes = 0;
        while (backslashes < at && text[at - backslashes - 1] == '\\') ++backslashes;
        if (backslashes % 2 == 0) return at;
    }
    return std::string_view::npos;
}

/// Parses the rest of a JSON member written by append_json_member(). The caller has already consumed the key's name.
bool take_json_value(std::string_view& text, std::string& buffer, std::string_view& raw) {
    const bool is_base64 = take_prefix(text, "_base64");
    if (!take_prefix(text, R"(":")")) return false;
    const auto end = closing_quote(text);
    if (end == std::string_view::npos) return false;
    const auto value = decode_value(text.substr(0, end), is_base64, buffer);
    text.remove_prefix(end + 1);
    raw = value.value_or("");
    return value.has_value();
}

/// Consumes the rest of the line, which must end with `ending`.
bool take_rest_of_line(std::string_view& text, std::string_view ending, std::string_view& before) {
    const auto line = text.substr(0, text.find('\n') + 1);
    if (!line.ends_with(ending)) return false;
    text.remove_prefix(line.size());
    before = line.substr(0, line.size() - ending.size());
    return true;
}

}  // namespace

RoundText RoundText::without(std::uint64_t messages) const {
    auto rest = *this;
    messages = std::min(messages, count);
    rest.first.value += messages;
    rest.count -= messages;
    if (rest.count == 0) rest.text = {};
    for (; messages > 0 && rest.count > 0; --messages) skip_message(rest.text);
    return rest;
}

RoundText RoundText::front(std::uint64_t messages) const {
    auto part = *this;
    part.count = std::min(messages, count);
    part.text.remove_suffix(without(messages).text.size());
    return part;
}

std::uint64_t RoundText::messages_before(std::size_t bytes) const {
    if (bytes >= text.size()) return count;
    std::uint64_t messages = 0;
    for (auto rest = text; messages < count && text.size() - rest.size() < bytes; ++messages) skip_message(rest);
    return messages;
}

std::uint64_t RoundText::count_erased() const {
    static const Needle key{erased_key};
    if (!key.is_in(text)) return 0;
    std::uint64_t erased = 0;
    for (MessageParser parser{*this, Erased::keep}; const auto* message = parser.next();)
        erased += message->is_erased ? 1 : 0;
    return erased;
}

std::optional<std::string_view> ParsedMessage::payload() const {
    if (!payload_) payload_ = decode_value(encoded_, is_base64, buffer_);
    if (!payload_) is_malformed_ = true;
    return payload_;
}

const ParsedMessage* MessageParser::next() {
    do {
        if (left_ == 0 || message_.is_malformed_) return nullptr;
        message_.payload_.reset();
        message_.is_verbatim_object = false;
        auto text = rest_;
        message_.is_erased = !(text.starts_with('{') ? parse_jsonl(text) : parse_classic(text));
        if (message_.is_erased) text = rest_;
        if (message_.is_erased && !parse_erased(text)) return nullptr;
        message_.sequence = next_;
        message_.text = rest_.substr(0, rest_.size() - text.size());
        rest_ = text;
        next_ = next_.next();
        --left_;
    } while (message_.is_erased && erased_ == Erased::skip);
    return &message_;
}

bool MessageParser::parse_erased(std::string_view& text) {
    auto line = text.substr(0, text.find('\n') + 1);
    text.remove_prefix(line.size());
    message_.client.reset();
    message_.payload_ = "";
    std::uint64_t sequence = 0;
    return hash_of_erased(line) && take_prefix(line, R"({"sequence":)") && take_number(line, sequence) &&
           sequence == next_.value;
}

void MessageParser::skip_to(const char* byte) {
    for (auto after = rest_; left_ > 1 && rest_.data() < byte; --left_) {
        skip_message(after);
        if (after.empty() || after.data() > byte) return;
        rest_ = after;
        next_ = next_.next();
    }
}

bool MessageParser::is_whole() const {
    return left_ == 0 && !message_.is_malformed_ && (rest_.empty() || rest_ == classic_separator);
}

bool MessageParser::parse_classic(std::string_view& text) {
    message_.client.reset();
    message_.is_base64 = false;
    return take_prefix(text, "Container ") && take_number(text, message_.node.value) &&
           take_prefix(text, " \nMensagem: ") && take_rest_of_line(text, "\n", message_.encoded_);
}

bool MessageParser::parse_jsonl(std::string_view& text) {
    std::string_view line;
    if (!take_rest_of_line(text, "}\n", line)) return false;
    auto& client = message_.client.emplace(ParsedMessage::ClientFields{});
    std::uint64_t sequence = 0;
    std::uint64_t round = 0;
    const auto take_time = [&] {
        if (!take_prefix(line, R"(,"time":")")) return line.starts_with(R"(,"container)");
        client.time = take_until('"', line);
        return !client.time.empty();
    };
    const auto take_node_key = [&] {
        message_.has_old_head = !take_prefix(line, R"(,"node":)");
        return !message_.has_old_head || take_prefix(line, R"(,"container":)");
    };
    const bool has_head =
        take_prefix(line, R"({"sequence":)") && take_number(line, sequence) && sequence == next_.value &&
        take_prefix(line, R"(,"round":)") && take_number(line, round) &&                            //
        take_time() && take_node_key() && take_number(line, message_.node.value) &&                 //
        take_prefix(line, R"(,"client)") && take_json_value(line, client_id_, client.client_id) &&  //
        take_prefix(line, R"(,"client_sequence":)") && take_number(line, client.client_sequence.value) &&
        take_prefix(line, R"(,"timestamp":)") && take_number(line, client.timestamp);
    return has_head && parse_payload(line);
}

bool MessageParser::parse_payload(std::string_view members) {
    constexpr std::string_view json_key = R"(,"json":)";
    const bool has_json = members.ends_with('}');
    if (take_prefix(members, json_key)) {
        message_.is_base64 = false;
        message_.is_verbatim_object = true;
        message_.payload_ = members;
        return has_json && members.starts_with('{');
    }
    if (!take_prefix(members, R"(,"message)")) return false;
    message_.is_base64 = take_prefix(members, "_base64");
    if (!take_prefix(members, R"(":")")) return false;
    // The key cannot occur inside the string, where all quotation marks are escaped.
    if (has_json) members = members.substr(0, members.find(json_key));
    message_.encoded_ = members.substr(0, members.size() - 1);
    return members.ends_with('"');
}

}  // namespace anel
