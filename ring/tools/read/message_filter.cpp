#include "ring/tools/read/message_filter.hpp"

#include <fnmatch.h>
#include <langinfo.h>

#include <algorithm>
#include <clocale>
#include <cstring>
#include <cwctype>

#include "common/escape.hpp"

namespace anel::command {
namespace {

/// As `text.find(part, from)`, which is slow if the first byte of `part` is common.
std::size_t find_part(std::string_view text, std::string_view part, std::size_t from = 0) {
    const void* found = ::memmem(text.data() + from, text.size() - from, part.data(), part.size());
    return found == nullptr ? text.npos : static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

std::string_view longest_unescaped_part(std::string_view text) {
    const auto may_be_escaped = [](char byte) { return byte < ' ' || byte > '~' || byte == '"' || byte == '\\'; };
    std::string_view longest;
    while (!text.empty()) {
        const auto size = static_cast<std::size_t>(std::ranges::find_if(text, may_be_escaped) - text.begin());
        if (size > longest.size()) longest = text.substr(0, size);
        text.remove_prefix(std::min(size + 1, text.size()));
    }
    return longest;
}

/// Whether the user's locale has UTF-8, and counts these bytes as a letter or a digit.
/// @param character  well formed, and not ASCII
bool is_foreign_letter(std::string_view character) {
    static const locale_t locale = ::newlocale(LC_CTYPE_MASK, "", nullptr);
    if (locale == nullptr || std::string_view{::nl_langinfo_l(CODESET, locale)} != "UTF-8") return false;
    std::wint_t point = static_cast<unsigned char>(character.front()) & 0x7fU >> character.size();
    for (const char byte : character.substr(1)) point = point << 6U | (static_cast<unsigned char>(byte) & 0x3fU);
    return ::iswalnum_l(point, locale) != 0;
}

/// @param nearest  gives the `size` bytes that are next to a match, on one side of it
bool is_word_next(std::size_t bytes_there, const auto& nearest) {
    for (std::size_t size = 1; size <= std::min<std::size_t>(bytes_there, 4); ++size) {
        const std::string_view character = nearest(size);
        if (is_utf8(character)) return size == 1 ? is_word_byte(character.front()) : is_foreign_letter(character);
    }
    return false;
}

bool is_whole_word(std::string_view text, std::size_t begin, std::size_t end) {
    return !is_word_next(begin, [&](std::size_t size) { return text.substr(begin - size, size); }) &&
           !is_word_next(text.size() - end, [&](std::size_t size) { return text.substr(end, size); });
}

std::string_view without_last_word(std::string_view text) {
    while (!text.empty() && is_word_byte(text.back())) text.remove_suffix(1);
    return text;
}

}  // namespace

MessageFilter::MessageFilter(FilterOptions options)
    : options_{std::move(options)}, unescaped_part_{longest_unescaped_part(options_.text)} {}

bool MessageFilter::has_client(const ParsedMessage& message) {
    if (options_.client.empty()) return true;
    if (!message.client) return false;
    if (message.client->client_id != last_id_) {
        const auto& id = last_id_.emplace(message.client->client_id);
        // fnmatch() stops at a NUL, and would take "admin\0x" for "admin". No word of the index has the stand-in either.
        auto whole = id;
        std::ranges::replace(whole, '\0', '\x01');
        last_passed_ = id == options_.client || ::fnmatch(options_.client.c_str(), whole.c_str(), 0) == 0;
    }
    return last_passed_;
}

bool MessageFilter::has_text(const ParsedMessage& message) const {
    const auto& text = options_.text;
    if (text.empty()) return true;
    // This spares most payloads the decoding.
    if (!message.is_base64 && find_part(message.text, unescaped_part_) == text.npos) return false;
    const auto payload = message.payload().value_or("");
    for (auto at = find_part(payload, text); at != text.npos; at = find_part(payload, text, at + 1)) {
        if (!options_.whole_words || is_whole_word(payload, at, at + text.size())) return true;
    }
    return false;
}

std::vector<WordKey> MessageFilter::keys() const {
    std::vector<WordKey> keys;
    std::string_view words = options_.text;
    if (!options_.whole_words) {
        // The words at both ends may be parts of longer ones.
        words = without_last_word(words);
        while (!words.empty() && is_word_byte(words.front())) words.remove_prefix(1);
    }
    append_word_keys(keys, words);
    const std::string_view pattern = options_.client;
    const auto wildcard = pattern.find_first_of("*?[\\");
    const auto known = wildcard == pattern.npos ? pattern : without_last_word(pattern.substr(0, wildcard));
    if (!known.empty()) keys.push_back(client_key(known));
    return keys;
}

}  // namespace anel::command
