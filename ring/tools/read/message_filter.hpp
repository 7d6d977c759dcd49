// Chooses messages by their client ids and by text in their payloads.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/reading/round_text.hpp"
#include "ring/services/reading/word_index.hpp"

namespace anel::command {

struct FilterOptions {
    std::string client{};  ///< a shell glob, but `*` also matches `/`; empty: any client
    std::string text{};    ///< bytes that the payload contains; empty: any payload
    bool whole_words =
        false;  ///< no letter, digit or `_` is next to `text`. As in grep, the locale says what a letter is
};

/// For one thread. Each other thread needs a copy.
class MessageFilter {
public:
    explicit MessageFilter(FilterOptions options);
    [[nodiscard]] bool passes_all() const { return options_.client.empty() && options_.text.empty(); }
    [[nodiscard]] bool passes(const ParsedMessage& message) { return has_client(message) && has_text(message); }
    /// Keys of the word index that every message has if it passes. Empty: the index cannot help.
    [[nodiscard]] std::vector<WordKey> keys() const;

private:
    [[nodiscard]] bool has_client(const ParsedMessage& message);
    [[nodiscard]] bool has_text(const ParsedMessage& message) const;

    FilterOptions options_;
    std::string unescaped_part_;          ///< the longest part of the text that both formats write as it is
    std::optional<std::string> last_id_;  ///< most messages come from the same client as the one before
    bool last_passed_ = false;
};

}  // namespace anel::command
