// Evaluates the comparisons of a filter. See docs/reference/fields.md, "Conditions".
#pragma once

#include <algorithm>
#include <compare>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/search/message_fields.hpp"

namespace anel {

/// A decimal number of any length.
class Decimal {
public:
    /// Accepts JSON's numbers, and also a plus sign, leading zeros, `.5` and `5.`.
    [[nodiscard]] static std::optional<Decimal> parse(std::string_view text) {
        Decimal number;
        number.sign_ = take_sign(text);
        const auto whole = take_digits(text);
        const auto fraction = take(text, ".") ? take_digits(text) : std::string_view{};
        if (take(text, "eE")) {
            const int sign = take_sign(text);
            const auto digits = take_digits(text);
            if (digits.empty()) return std::nullopt;
            for (const char digit : digits)
                number.exponent_ = std::min(10 * number.exponent_ + (digit - '0'), exponent_max);
            number.exponent_ *= sign;
        }
        if (!text.empty() || (whole.empty() && fraction.empty())) return std::nullopt;
        auto& digits = number.digits_.append(whole).append(fraction);
        const auto zeros = digits.find_first_not_of('0');
        if (zeros == std::string::npos) return Decimal{};
        number.exponent_ += std::ssize(whole) - static_cast<std::int64_t>(zeros);
        digits.erase(digits.find_last_not_of('0') + 1).erase(0, zeros);
        return number;
    }

    [[nodiscard]] std::strong_ordering compare(const Decimal& other) const {
        if (sign_ != other.sign_) return sign_ <=> other.sign_;
        const auto size = exponent_ != other.exponent_ ? exponent_ <=> other.exponent_ : digits_ <=> other.digits_;
        return sign_ < 0 ? 0 <=> size : size;
    }

private:
    static constexpr std::int64_t exponent_max = 100'000'000'000'000'000;

    static bool take(std::string_view& text, std::string_view one_of) {
        const bool is_taken = !text.empty() && one_of.contains(text.front());
        if (is_taken) text.remove_prefix(1);
        return is_taken;
    }
    static int take_sign(std::string_view& text) {
        const int sign = text.starts_with('-') ? -1 : 1;
        take(text, "+-");
        return sign;
    }
    static std::string_view take_digits(std::string_view& text) {
        const auto is_digit = [](char byte) { return byte >= '0' && byte <= '9'; };
        const std::string_view digits{text.begin(), std::ranges::find_if_not(text, is_digit)};
        text.remove_prefix(digits.size());
        return digits;
    }

    // The number is sign * 0.digits * 10^exponent. The digits have no zero at either end.
    int sign_ = 0;
    std::int64_t exponent_ = 0;
    std::string digits_;
};

/// Not thread-safe.
class FieldComparer {
public:
    explicit FieldComparer(const FilterOptions& filter) : ring_fields_{ring_fields_of(filter), filter.zone} {
        std::size_t column = 0;
        for (const auto& [field, relation, value] : filter.comparisons) {
            const auto own = ring_field_named(field);
            const bool is_text = own == RingField::time || own == RingField::day ||
                                 (relation == Relation::equal && own != RingField::sequence && own != RingField::hour);
            Test test{own ? column++ : event_fields_.add(event_path_of(field)), relation, value,
                      is_text ? std::nullopt : Decimal::parse(value)};
            if (!own) event_tests_.push_back(std::move(test));
            else if (relation != Relation::equal) ring_tests_.push_back(std::move(test));
            else alternatives_[*own].push_back(std::move(test));
        }
    }

    [[nodiscard]] bool reads_payload() const { return !event_tests_.empty(); }
    /// Checks the fields of the event.
    [[nodiscard]] bool passes_payload(std::string_view payload) {
        if (!reads_payload()) return true;
        event_fields_.read(payload);
        return std::ranges::all_of(event_tests_,
                                   [&](const Test& test) { return holds(test, event_fields_.values(test.column)); });
    }
    /// Checks the fields of the ring.
    [[nodiscard]] bool passes_envelope(const ParsedMessage& message) {
        if (ring_fields_.size() == 0) return true;
        const auto is_met = [&](const Test& test) { return holds(test, ring_fields_.values(test.column)); };
        const auto has_one = [&](const auto& field) { return std::ranges::any_of(field.second, is_met); };
        return ring_fields_.read(message) && std::ranges::all_of(ring_tests_, is_met) &&
               std::ranges::all_of(alternatives_, has_one);
    }

private:
    struct Test {
        std::size_t column;
        Relation relation;
        std::string text;
        std::optional<Decimal> number;  ///< if set, it is compared instead of the text
    };

    static std::vector<std::string> ring_fields_of(const FilterOptions& filter) {
        std::vector<std::string> fields;
        for (const auto& comparison : filter.comparisons) {
            if (ring_field_named(comparison.field)) fields.push_back(comparison.field);
        }
        return fields;
    }

    [[nodiscard]] std::partial_ordering order_of(const JsonValue& value, const Test& test) {
        if (!value.is_scalar() || (value.written == "null" && test.relation != Relation::differs))
            return std::partial_ordering::unordered;
        const auto text = value.text(buffer_);
        if (!test.number) return text <=> test.text;
        const auto number = Decimal::parse(text);
        return number ? number->compare(*test.number) : std::partial_ordering::unordered;
    }

    [[nodiscard]] bool holds(const Test& test, std::span<const JsonValue> values) {
        const auto has = [&](bool (*fits)(std::partial_ordering)) {
            return std::ranges::any_of(values, [&](const JsonValue& value) { return fits(order_of(value, test)); });
        };
        switch (test.relation) {
            case Relation::equal: return has([](auto order) { return order == 0; });
            case Relation::differs: return !values.empty() && !has([](auto order) { return order == 0; });
            case Relation::less: return has([](auto order) { return order < 0; });
            case Relation::at_most: return has([](auto order) { return order <= 0; });
            case Relation::greater: return has([](auto order) { return order > 0; });
            case Relation::at_least: return has([](auto order) { return order >= 0; });
        }
        return false;
    }

    MessageFields ring_fields_;
    JsonFields event_fields_;
    std::vector<Test> event_tests_;
    std::vector<Test> ring_tests_;
    std::map<RingField, std::vector<Test>> alternatives_;  ///< the equalities of each field
    std::string buffer_;
};

}  // namespace anel
