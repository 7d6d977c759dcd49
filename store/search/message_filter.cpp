#include "store/search/message_filter.hpp"

#include <fnmatch.h>

#include <algorithm>

#include "common/reading/field_names.hpp"
#include "common/text/escape.hpp"
#include "common/text/pieces.hpp"

namespace anel {

TextPattern::TextPattern(std::string_view text, const FilterOptions& options)
    : whole_words_{options.whole_words},
      letters_{options.unicode_words ? Letters::unicode : Letters::ascii},
      folds_unicode_{options.ignores_case && plain_length(text) != text.size()},
      needle_{folds_unicode_ ? fold_case(text) : std::string{text}, options.ignores_case} {
    prefilter_.require(text, options.ignores_case);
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

bool TextPattern::is_in(const ParsedMessage& message) {
    prefilter_.start(message.text);
    if (prefilter_.next(message.text.data()) == message.text.data() + message.text.size()) return false;
    return is_in(message.payload().value_or(""));
}

bool TextPattern::is_in(std::string_view payload) const {
    const auto at_first = [](std::size_t, std::size_t) { return true; };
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
    for (const auto& text : options_.texts) {
        texts_.emplace_back(text, options_);
        prefilter_.require(text, options_.ignores_case);
    }
    for (const auto& text : options_.excluded_texts) excluded_.emplace_back(text, options_);
    for (const auto& [field, values] : options_.conditions) {
        fields_.add(event_path_of(field));
        prefilter_.require_one_of(values);
    }
    for (const auto& comparison : options_.comparisons) {
        if (ring_field_named(comparison.field) || !fields_.empty()) continue;
        const auto path = event_path_of(comparison.field);
        const auto key = path.substr(path.rfind('.') + 1);
        compared_keys_.emplace_back(key, FilterOptions{});
        prefilter_.require(key, false);
    }
}

bool MessageFilter::passes(const ParsedMessage& message) {
    const auto matches = [&](TextPattern& text) { return text.is_in(message); };
    return passes_envelope(message) && std::ranges::all_of(texts_, matches) && meets_conditions(message) &&
           std::ranges::none_of(excluded_, matches);
}

bool MessageFilter::passes_payload(std::string_view payload) {
    const auto matches = [&](const TextPattern& text) { return text.is_in(payload); };
    return std::ranges::all_of(texts_, matches) && meets_conditions(payload) &&
           std::ranges::none_of(excluded_, matches);
}

std::vector<std::string> MessageFilter::mentions_in(std::string_view text) const {
    const auto is_mentioned = [&](const std::string& value) {
        return !value.empty() && TextPattern{value, {.whole_words = true}}.is_in(text);
    };
    std::vector<std::string> found;
    for (const auto& [field, values] : options_.conditions) {
        const auto value = std::ranges::find_if(values, is_mentioned);
        if (value != values.end()) found.push_back(*value);
        else if (!values.contains("")) return {};
    }
    return found;
}

bool MessageFilter::has_values(std::string_view text) const {
    const auto matches = [&](const TextPattern& pattern) { return pattern.is_in(text); };
    return (fields_.empty() ? !texts_.empty() : !mentions_in(text).empty()) && std::ranges::all_of(texts_, matches);
}

bool MessageFilter::meets_conditions(const ParsedMessage& message) {
    if (fields_.empty() && !comparer_.reads_payload()) return true;
    const auto payload = message.payload().value_or("");
    if (meets_conditions(payload)) return true;
    const auto has_key = [&](const TextPattern& key) { return key.is_in(payload); };
    if (passed_piece_.value == 0 && imitates_piece(payload) &&
        (fields_.empty() ? std::ranges::all_of(compared_keys_, has_key) : !mentions_in(payload).empty()))
        passed_piece_ = message.sequence;
    return accepts_mentions_ && !mentions_in(payload).empty() && comparer_.passes_payload(payload);
}

bool MessageFilter::meets_conditions(std::string_view payload) {
    if (!fields_.empty()) fields_.read(payload);
    std::size_t field = 0;
    const auto is_met = [&](const auto& condition) {
        return std::ranges::any_of(fields_.values(field++), [&](const JsonValue& value) {
            return value.is_scalar() && condition.second.contains(value.text(value_));
        });
    };
    return std::ranges::all_of(options_.conditions, is_met) && comparer_.passes_payload(payload);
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
    for (const auto& [field, values] : options_.conditions) {
        // A value has punctuation on both sides, so its words are whole. The index does not decode unpaired surrogates.
        if (values.size() == 1 && is_utf8(*values.begin())) query.require_text(*values.begin(), true);
    }
    query.require_one_client(options_.clients);
    return query;
}

}  // namespace anel
