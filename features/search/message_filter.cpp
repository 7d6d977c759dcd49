#include "features/search/message_filter.hpp"

#include <fnmatch.h>

#include <algorithm>

#include "common/protocol/format.hpp"

namespace anel {
namespace {

std::string_view longest_plain_part(std::string_view text) {
    std::string_view longest;
    while (!text.empty()) {
        const auto size = plain_length(text);
        if (size > longest.size()) longest = text.substr(0, size);
        text.remove_prefix(std::min(size + 1, text.size()));
    }
    return longest;
}

std::string with_escaped_quotes(std::string_view text) {
    std::string buffer(2 * text.size() + TextScan::slack_bytes, '\0');
    return {buffer.data(), text_scan().escape_quotes(text, buffer.data())};
}

}  // namespace

TextPattern::TextPattern(std::string_view text, const FilterOptions& options)
    : whole_words_{options.whole_words},
      letters_{options.unicode_words ? Letters::unicode : Letters::ascii},
      folds_unicode_{options.ignores_case && longest_plain_part(text) != text},
      needle_{folds_unicode_ ? fold_case(text) : std::string{text}, options.ignores_case},
      verbatim_{longest_plain_part(text), options.ignores_case},
      in_string_{with_escaped_quotes(verbatim_.text), options.ignores_case} {
    borders_.assign(2, 0);
    for (std::size_t at = 1; at < needle_.text.size(); ++at)
        borders_.push_back(extended(borders_[at], needle_.text[at]));
}

std::size_t TextPattern::extended(std::size_t matched, char next) const {
    const auto continues = [&] { return matched < needle_.text.size() && needle_.text[matched] == next; };
    while (matched > 0 && !continues()) matched = borders_[matched];
    return continues() ? matched + 1 : 0;
}

bool TextPattern::any_match(std::string_view text, const auto& stops) const {
    const auto folded = folds_unicode_ ? fold_case(text) : std::string{};
    if (folds_unicode_) text = folded;
    const auto first = needle_.find_in(text);
    if (first == text.npos) return false;
    // Searching again after each match would take quadratic time if matches overlap.
    const auto size = needle_.text.size();
    for (std::size_t end = first + size, matched = size;; ++end) {
        const bool is_match = matched == size && (!whole_words_ || is_whole_word(text, end - size, end, letters_));
        if (is_match && stops(end - size, end)) return true;
        if (end == text.size()) return false;
        matched = extended(matched, needle_.ignores_case ? ascii_lower(text[end]) : text[end]);
    }
}

bool TextPattern::may_be_in(std::string_view output) const {
    static const Needle backslash{R"(\\)"};               // an escape in the payload might hide a match
    static const Needle json_member{json_member_ending};  // in which the payload's backslashes are not doubled
    if (output.find('\\') == output.npos) return verbatim_.is_in(output);
    if (!output.starts_with('{')) return verbatim_.is_in(output) || backslash.is_in(output);
    return json_member.is_in(output) || in_string_.is_in(output) || backslash.is_in(output);
}

bool TextPattern::is_in(const ParsedMessage& message) const {
    if (!message.is_base64 && !may_be_in(message.text)) return false;
    const auto at_first = [](std::size_t, std::size_t) { return true; };
    const auto payload = message.payload().value_or("");
    return any_match(payload, at_first) || any_match(without_json_escapes(payload).value_or(""), at_first);
}

void TextPattern::mark(std::string_view payload, std::vector<bool>& is_match) const {
    const auto mark_range = [&](std::size_t begin, std::size_t end) {
        while (begin < end) is_match[begin++] = true;
        return false;
    };
    any_match(payload, mark_range);
    std::vector<std::size_t> origins;
    any_match(without_json_escapes(payload, &origins).value_or(""),
              [&](std::size_t begin, std::size_t end) { return mark_range(origins[begin], origins[end]); });
}

MessageFilter::MessageFilter(FilterOptions options) : options_{std::move(options)} {
    for (const auto& text : options_.texts) texts_.emplace_back(text, options_);
    for (const auto& text : options_.excluded_texts) excluded_.emplace_back(text, options_);
}

bool MessageFilter::passes(const ParsedMessage& message) {
    const auto matches = [&](const TextPattern& text) { return text.is_in(message); };
    return has_client(message) && std::ranges::all_of(texts_, matches) && std::ranges::none_of(excluded_, matches);
}

bool MessageFilter::may_pass(const RoundText& round) const {
    static const Needle base64{R"(_base64":)"};
    return std::ranges::all_of(texts_, [&](const auto& text) { return text.may_be_in(round.text); }) ||
           base64.is_in(round.text);
}

bool MessageFilter::has_client(const ParsedMessage& message) {
    if (!options_.names_clients()) return true;
    if (!message.client) return false;
    if (message.client->client_id != last_id_) {
        const auto& id = last_id_.emplace(message.client->client_id);
        // Replace NULs, or fnmatch() would treat "admin\0x" as "admin". Like NUL, the replacement byte is never part of
        // a word, so the result stays consistent with the word index.
        auto whole = id;
        std::ranges::replace(whole, '\0', '\x01');
        const auto matches = [&](const std::string& glob) {
            const bool is_below = id.starts_with(glob) && (glob.ends_with('/') || id[glob.size()] == '/');
            return id == glob || is_below || ::fnmatch(glob.c_str(), whole.c_str(), 0) == 0;
        };
        last_passed_ = (options_.clients.empty() || std::ranges::any_of(options_.clients, matches)) &&
                       std::ranges::none_of(options_.excluded_clients, matches);
    }
    return last_passed_;
}

std::vector<bool> MessageFilter::matches_in(std::string_view payload) const {
    std::vector<bool> is_match(payload.size());
    for (const auto& text : texts_) text.mark(payload, is_match);
    return is_match;
}

WordQuery MessageFilter::query() const {
    WordQuery query;
    for (const auto& text : options_.texts) query.require_text(text, options_.whole_words);
    query.require_one_client(options_.clients);
    return query;
}

}  // namespace anel
