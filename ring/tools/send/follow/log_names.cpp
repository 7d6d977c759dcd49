#include "ring/tools/send/follow/log_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "common/lines.hpp"

namespace anel::command {
namespace {

constexpr std::string_view all_digits = "0123456789";

bool is_digit(char sign) { return sign >= '0' && sign <= '9'; }

std::string_view without_compression(std::string_view name) {
    if (name.ends_with(".gz") || name.ends_with(".zst")) name = name.substr(0, name.rfind('.'));
    return name;
}

/// A number or a date, with the sign that parts it from the name.
bool is_stamp(std::string_view text) {
    return text.size() >= 2 && text.find_first_of(".-_") == 0 && is_digit(text[1]) &&
           text.find_first_not_of("0123456789.-_:TZ") == text.npos;
}

/// A month at least, or seconds since 1970. No port and no process id looks like that.
bool is_date(std::string_view stamp) {
    const auto digits = std::ranges::count_if(stamp, is_digit);
    return digits >= 8 || (digits >= 6 && stamp.substr(1).starts_with("20"));
}

/// The number after the last dot, unless it is so high that it must be a date.
std::optional<std::uint64_t> last_number(std::string_view name) {
    constexpr std::uint64_t rotations_max = 1000;
    name = without_compression(name);
    const auto number = parse_number(name.substr(name.rfind('.') + 1));
    return number <= rotations_max ? number : std::nullopt;
}

}  // namespace

bool is_pattern(std::string_view name) { return name.find_first_of("*?[") != name.npos; }

bool is_rotation_of(std::string_view name, std::string_view log) {
    name = without_compression(name);
    if (name.starts_with(log) && is_stamp(name.substr(log.size()))) return true;
    const auto dot = log.rfind('.');
    if (dot == log.npos || name.size() <= log.size() || !name.starts_with(log.substr(0, dot)) ||
        !name.ends_with(log.substr(dot))) {
        return false;
    }
    const auto stamp = name.substr(dot, name.size() - log.size());
    return is_stamp(stamp) && (is_date(stamp) || (stamp[0] == '.' && stamp.size() <= 3));
}

std::optional<std::uint64_t> rotation_number(std::string_view name, std::string_view log) {
    name = without_compression(name);
    return name.starts_with(log) && name.rfind('.') == log.size() ? last_number(name) : std::nullopt;
}

bool looks_related(std::string_view name, std::string_view log) {
    if (name.starts_with('.') || name.ends_with(".lck") || name.ends_with(".lock") || name.ends_with(".state"))
        return false;
    if (name.find(log) != name.npos) return true;
    const auto dot = std::min(log.find('.'), log.size());
    const auto extension = log.substr(std::min(log.rfind('.'), log.size()));
    return name.starts_with(log.substr(0, dot)) && without_compression(name).ends_with(extension) &&
           std::ranges::any_of(name, is_digit);
}

bool differs_only_in_digits(std::string_view name, std::string_view log) {
    std::string one{name};
    std::string other{log};
    std::erase_if(one, is_digit);
    std::erase_if(other, is_digit);
    return one == other;
}

std::string pattern_for(std::string_view name) {
    const auto plain = without_compression(name);
    const auto first = plain.find_first_of(all_digits);
    if (first == plain.npos) return std::string{name};
    // A stamp may be hexadecimal, so it ends only at a sign.
    const auto end = std::min(plain.find_first_of(".-_", plain.find_last_of(all_digits)), plain.size());
    const bool may_be_compressed = plain != name && end < plain.size();
    return fmt::format("{}*{}{}", plain.substr(0, first), plain.substr(end), may_be_compressed ? "*" : "");
}

bool has_older_name(const std::string& one, const std::string& other) {
    // A name without a number is the newest of those that shift.
    const auto shifts = [](const std::string& name) { return last_number(name).value_or(0); };
    if (shifts(one) != shifts(other)) return shifts(one) > shifts(other);
    return ::strverscmp(one.c_str(), other.c_str()) < 0;  // 9 before 10
}

}  // namespace anel::command
