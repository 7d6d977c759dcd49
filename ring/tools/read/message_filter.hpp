// Chooses messages by their client ids and by text in their payloads.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/reading/round_text.hpp"
#include "common/text_scan.hpp"
#include "ring/services/reading/word_index.hpp"

namespace anel::command {

struct FilterOptions {
    std::vector<std::string> clients{};  ///< shell globs, in which `*` also matches `/`; one must match, unless empty
    std::vector<std::string> excluded_clients{};
    std::vector<std::string> texts{};  ///< all must be in the payload, as it is or without_json_escapes()
    std::vector<std::string> excluded_texts{};
    bool whole_words = false;
    bool ignores_case = false;  ///< of texts

    [[nodiscard]] bool names_clients() const { return !clients.empty() || !excluded_clients.empty(); }
};

/// One text of `--grep` or `--exclude`.
class TextPattern {
public:
    TextPattern(std::string_view text, const FilterOptions& options);
    [[nodiscard]] bool is_in(const ParsedMessage& message) const;
    /// Rules out messages by their text in the output, without decoding them. Not for payloads in base64.
    [[nodiscard]] bool may_be_in(std::string_view output) const;
    /// Sets the flag of each byte of the payload that is part of a match.
    void mark(std::string_view payload, std::vector<bool>& is_match) const;

private:
    /// Calls `stops(begin, end)` for each match. @return whether it returned true
    bool any_match(std::string_view text, const auto& stops) const;

    bool whole_words_;
    bool folds_unicode_;
    Needle needle_;
    // The longest plain part of the text, as each format writes it.
    Needle in_classic_;
    Needle in_jsonl_;
};

/// For one thread. Each other thread needs a copy.
class MessageFilter {
public:
    explicit MessageFilter(FilterOptions options);
    [[nodiscard]] bool passes_all() const { return !options_.names_clients() && texts_.empty() && excluded_.empty(); }
    [[nodiscard]] bool passes(const ParsedMessage& message);
    /// False if no message of this round passes. This is much faster than parsing it.
    [[nodiscard]] bool may_pass(const RoundText& round) const;
    /// For each byte of the payload, whether it is part of a text that was searched for.
    [[nodiscard]] std::vector<bool> matches_in(std::string_view payload) const;
    /// The keys of the word index that every message has if it passes.
    [[nodiscard]] WordQuery query() const;

private:
    [[nodiscard]] bool has_client(const ParsedMessage& message);

    FilterOptions options_;
    std::vector<TextPattern> texts_;
    std::vector<TextPattern> excluded_;
    std::optional<std::string> last_id_;  ///< most messages come from the same client as the one before
    bool last_passed_ = false;
};

}  // namespace anel::command
