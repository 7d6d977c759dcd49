// Filters messages by client id, payload text and the fields of JSON events.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/reading/matches.hpp"
#include "common/text/text_scan.hpp"
#include "store/search/field_comparer.hpp"
#include "store/search/json_fields.hpp"
#include "store/search/prefilter.hpp"
#include "store/search/search_text.hpp"
#include "store/search/word_index.hpp"

namespace anel {

/// A single `--grep` or `--exclude` pattern.
class TextPattern {
public:
    TextPattern(std::string_view text, const FilterOptions& options);
    [[nodiscard]] bool is_in(const ParsedMessage& message);
    [[nodiscard]] bool is_in(std::string_view payload) const;
    /// Sets `is_match[i]` for each payload byte `i` that is part of a match.
    void mark(std::string_view payload, std::vector<bool>& is_match) const;

private:
    /// Calls `stops(begin, end)` for each match until it returns true.
    /// @return whether any call returned true
    bool any_match(std::string_view text, const auto& stops) const;
    /// One step of the Knuth-Morris-Pratt algorithm: returns how many bytes of the needle match after the byte `next`.
    [[nodiscard]] std::size_t extended(std::size_t matched, char next) const;

    bool whole_words_;
    Letters letters_;
    bool folds_unicode_;
    Needle needle_;
    Prefilter prefilter_;
    std::vector<std::size_t> borders_;  ///< by length: how much of that prefix of the needle is also its proper suffix
};

/// Not thread-safe. Give each thread its own instance.
class MessageFilter {
public:
    explicit MessageFilter(FilterOptions options);
    [[nodiscard]] bool passes_all() const { return options_.passes_all(); }
    [[nodiscard]] const FilterOptions& options() const { return options_; }
    [[nodiscard]] bool passes(const ParsedMessage& message);
    /// Like passes(), but only for the client ids and the fields of the ring.
    [[nodiscard]] bool passes_envelope(const ParsedMessage& message) {
        return has_client(message) && comparer_.passes_envelope(message);
    }
    [[nodiscard]] bool reads_payload() const {
        return !texts_.empty() || !excluded_.empty() || !fields_.empty() || comparer_.reads_payload();
    }
    /// Like passes(), but for all the rest.
    [[nodiscard]] bool passes_payload(std::string_view payload);
    /// Returns a value of each condition that the text has as a whole word, or nothing if one has no such value.
    [[nodiscard]] std::vector<std::string> mentions_in(std::string_view text) const;
    /// Whether text that need not be a message has all that the filter looks for in a payload. False if that is nothing.
    [[nodiscard]] bool has_values(std::string_view text) const;
    /// Lets a message also pass if it only mentions the values of the conditions.
    void accept_mentions() { accepts_mentions_ = true; }
    /// The first piece of a long line that mentioned those values, but could not meet the conditions, or 0.
    [[nodiscard]] Sequence passed_piece() const { return passed_piece_; }
    /// Finds the lines that may pass, which is much faster than parsing them all.
    [[nodiscard]] Prefilter& prefilter() { return prefilter_; }
    /// Returns a flag for each payload byte that shows whether it is part of a match.
    [[nodiscard]] std::vector<bool> matches_in(std::string_view payload) const;
    /// Returns a query for the word index, listing the words and client ids that a message needs in order to match.
    [[nodiscard]] WordQuery query() const;

private:
    [[nodiscard]] bool has_client(const ParsedMessage& message);
    [[nodiscard]] bool meets_conditions(const ParsedMessage& message);
    [[nodiscard]] bool meets_conditions(std::string_view payload);

    FilterOptions options_;
    std::vector<TextPattern> texts_;
    std::vector<TextPattern> excluded_;
    JsonFields fields_;  ///< in the order of the conditions
    FieldComparer comparer_{options_};
    std::vector<TextPattern> compared_keys_;  ///< an event must contain them to meet the comparisons
    std::string value_;
    Prefilter prefilter_;
    std::optional<std::string> last_id_;  ///< cached, because consecutive messages usually share a client
    bool last_passed_ = false;
    bool accepts_mentions_ = false;
    Sequence passed_piece_;
};

}  // namespace anel
