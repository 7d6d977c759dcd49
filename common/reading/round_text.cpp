#include "common/reading/round_text.hpp"

#include <charconv>

#include "common/base64.hpp"
#include "common/escape.hpp"
#include "common/format.hpp"
#include "common/lines.hpp"

namespace anel {
namespace {

/// Removes the first message from the text. No payload has a line feed there, so it is enough to count lines.
void skip_message(std::string_view& text) {
    if (!text.starts_with('{')) take_until('\n', text);
    take_until('\n', text);
}

// Each of these removes what it reads from the start of `text`, and says whether it was there.

bool take_word(std::string_view& text, std::string_view word) {
    if (!text.starts_with(word)) return false;
    text.remove_prefix(word.size());
    return true;
}

bool take_number(std::string_view& text, std::integral auto& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    return error == std::errc{};
}

/// The bytes that `escaped` stands for: the same, or else in `buffer`.
bool unescape(std::string_view escaped, std::string& buffer, std::string_view& raw) {
    raw = escaped;
    if (escaped.find('\\') == std::string_view::npos) return true;
    buffer.clear();
    const bool is_valid = append_unescaped(buffer, escaped);
    raw = buffer;
    return is_valid;
}

/// Where a JSON string ends: at the first quotation mark that follows an even number of backslashes.
std::size_t closing_quote(std::string_view text) {
    for (auto at = text.find('"'); at != std::string_view::npos; at = text.find('"', at + 1)) {
        std::size_t backslashes = 0;
        while (backslashes < at && text[at - backslashes - 1] == '\\') ++backslashes;
        if (backslashes % 2 == 0) return at;
    }
    return std::string_view::npos;
}

/// Reads what append_json_member() wrote after the key's name.
bool take_json_value(std::string_view& text, std::string& buffer, std::string_view& raw) {
    const bool is_base64 = take_word(text, "_base64");
    if (!take_word(text, R"(":")")) return false;
    const auto end = closing_quote(text);
    if (end == std::string_view::npos) return false;
    const auto value = text.substr(0, end);
    text.remove_prefix(end + 1);
    if (!is_base64) return unescape(value, buffer, raw);
    buffer.clear();
    const bool is_valid = append_from_base64(buffer, value);
    raw = buffer;
    return is_valid;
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

const ParsedMessage* MessageParser::next() {
    if (left_ == 0) return nullptr;
    auto text = rest_;
    if (!(text.starts_with('{') ? parse_jsonl(text) : parse_classic(text))) return nullptr;
    message_.sequence = next_;
    message_.text = rest_.substr(0, rest_.size() - text.size());
    rest_ = text;
    next_ = next_.next();
    --left_;
    return &message_;
}

bool MessageParser::is_whole() const { return left_ == 0 && (rest_.empty() || rest_ == classic_separator); }

bool MessageParser::parse_classic(std::string_view& text) {
    message_.client.reset();
    return take_word(text, "Container ") && take_number(text, message_.node.value) &&
           take_word(text, " \nMensagem: ") && text.ends_with('\n') &&
           unescape(take_until('\n', text), payload_, message_.payload);
}

bool MessageParser::parse_jsonl(std::string_view& text) {
    auto& client = message_.client.emplace(ParsedMessage::ClientFields{});
    std::uint64_t sequence = 0;
    std::uint64_t round = 0;
    return take_word(text, R"({"sequence":)") && take_number(text, sequence) && sequence == next_.value &&
           take_word(text, R"(,"round":)") && take_number(text, round) &&                            //
           take_word(text, R"(,"time":")") && !take_until('"', text).empty() &&                      //
           take_word(text, R"(,"node":)") && take_number(text, message_.node.value) &&               //
           take_word(text, R"(,"client)") && take_json_value(text, client_id_, client.client_id) &&  //
           take_word(text, R"(,"client_sequence":)") && take_number(text, client.client_sequence.value) &&
           take_word(text, R"(,"timestamp":)") && take_number(text, client.timestamp) &&            //
           take_word(text, R"(,"message)") && take_json_value(text, payload_, message_.payload) &&  //
           take_word(text, "}\n");
}

}  // namespace anel
