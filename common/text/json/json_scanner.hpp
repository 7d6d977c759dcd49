// Checks JSON (RFC 8259) and finds its values, without decoding them. We avoid a full JSON parser because it would
// reformat numbers and escapes, and reject valid numbers that do not fit in a double.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace anel {

/// Each `take` function skips whitespace, and then consumes its token if present. It does not check UTF-8.
class JsonScanner {
public:
    struct Rules {
        int depth_max = 0;  ///< the maximum nesting of objects and arrays
        /// Allows lone surrogates, NaN, Infinity, and control characters other than a line feed in strings.
        bool is_lenient = false;
        /// Guards against valid JSON that common readers refuse. Rejects numbers whose length and exponent add up to
        /// more than 308 (Python, PostgreSQL, and parsers that need a finite double). Accepts `\u0000` (PostgreSQL) and
        /// unpaired surrogates (jq, DuckDB), but replaces them in sanitized().
        bool is_cautious = false;
    };
    JsonScanner(std::string_view text, Rules rules) : all_{text}, text_{text}, rules_{rules} {}

    /// Consumes one of `{}[],:`.
    bool take_mark(char mark);
    /// Returns the raw text of the value, or nullopt if it is invalid.
    [[nodiscard]] std::optional<std::string_view> take_value();
    /// Consumes a member name and its colon. Returns the raw name without quotes.
    [[nodiscard]] std::optional<std::string_view> take_key();
    /// Whether only whitespace is left.
    [[nodiscard]] bool is_at_end();
    /// Returns the number of bytes consumed. After a failure, this is the position of the error.
    [[nodiscard]] std::size_t offset() const { return all_.size() - text_.size(); }
    /// Returns the whole text, with `\ufffd` in place of each escape that a cautious scan has replaced so far. All
    /// offsets stay the same. The view is valid as long as the scanner.
    [[nodiscard]] std::string_view sanitized() const { return sanitized_.empty() ? all_ : sanitized_; }

private:
    bool take(std::string_view literal);
    bool take(char byte);
    bool take_one_of(std::string_view bytes);
    bool take_while(const auto& fits);
    void skip_whitespace();
    bool take_digits();
    bool take_number();
    bool take_low_surrogate();
    bool take_escape();
    bool take_string();
    bool take_scalar();
    bool take_nested();

    std::string_view all_;
    std::string_view text_;  ///< the remaining input
    std::string sanitized_;  ///< empty until the first replacement
    Rules rules_;
};

}  // namespace anel
