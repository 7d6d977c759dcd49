#include "common/reading/field_names.hpp"

#include <algorithm>
#include <array>

#include "common/base/try.hpp"

namespace anel {
namespace {

std::unexpected<Error> bad_field(const char* why) { return failure(ErrorCode::malformed, why); }

constexpr std::array<std::string_view, 6> operators{"=", "!=", "<", "<=", ">", ">="};
/// A backslash makes these a part of a field's name.
constexpr std::string_view special_in_field = R"(=!<>\)";
/// And these the first character of a comparison's value.
constexpr std::string_view special_in_value = R"(=>"' )";

bool starts_with_one_of(std::string_view text, std::string_view characters) {
    return !text.empty() && characters.contains(text.front());
}
bool take_escape(std::string_view& text, std::string_view special) {
    const bool is_escape = text.starts_with('\\') && starts_with_one_of(text.substr(1), special);
    if (is_escape) text.remove_prefix(1);
    return is_escape;
}

/// Taken literally, these spellings would select nearly everything, or compare numbers as text.
Result<void> check_compared_value(Relation relation, std::string_view value) {
    if (starts_with_one_of(value, "=>"))
        return bad_field(R"(the operators are =, !=, <, <=, > and >=; put \ before a value that begins with = or >)");
    if (value.size() > 1 && starts_with_one_of(value, R"("')") && value.back() == value.front())
        return bad_field(R"(a value has no quotation marks, as in type!=view; put \ before one that is a part of it)");
    if (value.starts_with(' '))
        return bad_field(R"(a condition has no space before its value; put \ before one that is a part of it)");
    if (relation == Relation::differs) return {};
    if (value.empty()) return bad_field("the value is missing");
    if (value.find_first_not_of("0123456789.,_ ") == value.npos && value.find_first_of(",_ ") != value.npos)
        return bad_field("a number has no spaces or separators, and a decimal point, as in cents>80000.5");
    return {};
}

/// Refuses a value that the field can never have. A time that ends with Z gets the missing digits.
Result<void> fit_to_ring_field(FieldComparison& condition) {
    constexpr std::string_view form = "0000-00-00T00:00:00.000000Z";
    constexpr std::size_t date_bytes = form.find('T');
    const auto own = ring_field_named(condition.field);
    auto& value = condition.value;
    const auto is_digit = [](char byte) { return byte >= '0' && byte <= '9'; };
    if (own == RingField::sequence || own == RingField::hour) {
        if (!value.empty() && std::ranges::all_of(value, is_digit)) return {};
        return bad_field("@sequence and @hour take a whole number, as in @hour>=18");
    }
    if (own != RingField::time && own != RingField::day) return {};
    if (own == RingField::time && value.ends_with('Z') && value.size() > date_bytes && value.size() < form.size())
        value.replace(value.size() - 1, 1, form.substr(value.size() - 1));
    const auto whole = own == RingField::day ? form.substr(0, date_bytes) : form;
    const auto fits = [&](char typed, char wanted) { return wanted == '0' ? is_digit(typed) : typed == wanted; };
    const std::size_t least = condition.relation > Relation::differs ? form.find('-') : whole.size();
    if (value.size() >= least && std::ranges::equal(value, whole.substr(0, value.size()), fits)) return {};
    return bad_field(
        "write @day as 2026-12-26, and @time as 2026-12-26T14:00:05Z; for other times, use --during or --since");
}

}  // namespace

std::optional<RingField> ring_field_named(std::string_view field) {
    constexpr std::array<std::string_view, 6> names{"@sequence", "@time", "@day", "@hour", "@client", "@sender"};
    const auto* found = std::ranges::find(names, field);
    return found == names.end() ? std::nullopt : std::optional{static_cast<RingField>(found - names.begin())};
}

bool needs_zone(std::span<const std::string> fields) {
    return std::ranges::any_of(fields, [](const std::string& field) {
        const auto own = ring_field_named(field);
        return own == RingField::day || own == RingField::hour;
    });
}

std::string_view operator_of(Relation relation) { return operators.at(static_cast<std::size_t>(relation)); }

std::optional<Relation> relation_named(std::string_view symbol) {
    const auto* found = std::ranges::find(operators, symbol);
    return found == operators.end() ? std::nullopt : std::optional{static_cast<Relation>(found - operators.begin())};
}

std::string condition_text(const FieldComparison& condition) {
    std::string text;
    for (const char character : condition.field) {
        if (special_in_field.contains(character)) text += '\\';
        text += character;
    }
    text += operator_of(condition.relation);
    if (condition.relation != Relation::equal && starts_with_one_of(condition.value, special_in_value)) text += '\\';
    return text + condition.value;
}

std::string_view event_path_of(std::string_view field) { return field.substr(field.starts_with("@@") ? 1 : 0); }

Result<void> check_field(std::string_view field) {
    constexpr std::size_t field_bytes_max = 4096;  // this also bounds the recursion of JsonFields
    if (field.size() > field_bytes_max) return bad_field("a field has at most 4096 bytes");
    if (field.empty() || field.front() == '.' || field.back() == '.' || field.find("..") != field.npos)
        return bad_field("a field is one or more names with dots between them, such as actor.id");
    if (field.starts_with('@') && !field.starts_with("@@") && !ring_field_named(field)) {
        return bad_field(
            "the ring's fields are @sequence, @time, @day, @hour, @client and @sender; for an event's key such as "
            "@timestamp, write @@timestamp");
    }
    return {};
}

Result<void> check_event_field(std::string_view field) {
    if (!ring_field_named(field)) return check_field(field);
    return bad_field("a pair takes only an event's fields; put an operator between a field of the ring and its value");
}

Result<void> add_condition(FilterOptions& filter, std::string_view text) {
    FieldComparison condition;
    auto& field = condition.field;
    while (take_escape(text, special_in_field) || !(starts_with_one_of(text, "=<>") || text.starts_with("!="))) {
        if (text.empty())
            return bad_field("a condition is FIELD=VALUE, such as actor.id=u123, or has !=, <, <=, > or >=");
        field += text.front();
        text.remove_prefix(1);
    }
    const std::size_t length = relation_named(text.substr(0, 2)) && text.size() > 1 ? 2 : 1;
    condition.relation = relation_named(text.substr(0, length)).value_or(Relation::equal);
    text.remove_prefix(length);
    // These would be taken for a part of the name, and find nothing.
    if (field.ends_with('~')) return bad_field("a condition takes no pattern; to find a part of a text, use --grep");
    if (field.starts_with(' ') || field.ends_with(' '))
        return bad_field("a condition has no spaces around its field, as in actor.id=u123");
    if (condition.relation != Relation::equal && !take_escape(text, special_in_value))
        ANEL_TRY(check_compared_value(condition.relation, text));
    condition.value = text;
    return add_condition(filter, std::move(condition));
}

Result<void> add_condition(FilterOptions& filter, FieldComparison condition) {
    ANEL_TRY(check_field(condition.field));
    ANEL_TRY(fit_to_ring_field(condition));
    if (condition.relation == Relation::equal && !ring_field_named(condition.field))
        filter.conditions[condition.field].insert(std::move(condition.value));
    else filter.comparisons.insert(std::move(condition));
    return {};
}

}  // namespace anel
