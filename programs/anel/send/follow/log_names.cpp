#include "programs/anel/send/follow/log_names.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <format>
#include <set>

#include "common/text/lines.hpp"

namespace anel::command {
namespace {

bool is_digit(char character) { return character >= '0' && character <= '9'; }

std::string_view without_compression(std::string_view name) {
    if (name.ends_with(".gz") || name.ends_with(".zst")) name = name.substr(0, name.rfind('.'));
    return name;
}

/// Matches a separator followed by a number or a date.
bool is_stamp(std::string_view text) {
    return text.size() >= 2 && text.find_first_of(".-_") == 0 && is_digit(text[1]) &&
           text.find_first_not_of("0123456789.-_:TZ") == text.npos;
}

/// Matches YYYYMM or longer, and Unix timestamps. Port numbers and typical process ids are too short to match.
bool is_date(std::string_view stamp) {
    const auto digits = std::ranges::count_if(stamp, is_digit);
    return digits >= 8 || (digits >= 6 && stamp.substr(1).starts_with("20"));
}

/// Returns the number after the last dot, unless it is too large to be a rotation number.
std::optional<std::uint64_t> last_number(std::string_view name) {
    constexpr std::uint64_t rotations_max = 1000;
    name = without_compression(name);
    const auto number = parse_number(name.substr(name.rfind('.') + 1));
    return number <= rotations_max ? number : std::nullopt;
}

/// Returns the numbers in a name, surrounded by spaces. For example, `app-2026-01.log` yields ` 2026 01 `.
std::string numbers_in(std::string_view name) {
    std::string numbers = " ";
    for (const char character : name) {
        if (is_digit(character)) numbers += character;
        else if (numbers.back() != ' ') numbers += ' ';
    }
    return numbers.back() == ' ' ? numbers : numbers + ' ';
}

/// Returns the offset and length of the number or date in a rotated name of `log`.
std::pair<std::size_t, std::size_t> find_stamp(std::string_view name, std::string_view log) {
    return {name.starts_with(log) ? log.size() : log.rfind('.'), without_compression(name).size() - log.size()};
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

bool has_date(std::string_view name) {
    const auto log = log_name_of(name);
    if (!is_rotation_of(name, log)) return false;
    const auto [at, size] = find_stamp(name, log);
    return is_date(name.substr(at, size));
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

bool keeps_numbers_of(std::string_view name, std::string_view earlier) {
    return numbers_in(name).find(numbers_in(earlier)) != std::string::npos;
}

std::string_view stem_of(std::string_view name) {
    name = without_compression(name);
    // svlogd turns @TIME.u into @TIME.s.
    return name.ends_with(".tmp") || name.starts_with('@') ? name.substr(0, name.rfind('.')) : name;
}

std::string log_name_of(std::string_view name) {
    if (name.starts_with('@')) return "current";
    name = stem_of(name);
    const auto extension = name.substr(std::min(name.rfind('.'), name.size()));
    for (auto end = name.find_first_of(".-_", 1); end != name.npos; end = name.find_first_of(".-_", end + 1)) {
        std::string log{name.substr(0, end)};
        if (is_rotation_of(name, log)) return log;
        log += extension;
        if (is_rotation_of(name, log)) return log;
    }
    return std::string{name};
}

std::string series_name_of(std::string_view name) {
    constexpr std::array<std::string_view, 7> days{"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"};
    auto series = log_name_of(name);
    for (const auto day : days) {
        if (const auto at = series.find(day); at != series.npos) series.erase(at, day.size());
    }
    std::erase_if(series,
                  [](char character) { return is_digit(character) || std::strchr(".-_:", character) != nullptr; });
    return series;
}

std::string series_of(const std::filesystem::path& path, const std::vector<std::string>& followed) {
    const auto name = path.filename().native();
    const auto series = series_name_of(name);
    const auto has = [](const std::filesystem::path& folder, const std::filesystem::path& log) {
        std::error_code ignored;
        return exists(folder / log, ignored);
    };
    auto home = path.parent_path();
    // If the live log is not in this folder, the rotated file may have been moved here. Look for the live log in the
    // parent folders, and then in the folders given to `--follow`.
    if (const auto log = log_name_of(name); log != name && !has(home, log)) {
        auto above = home.parent_path();
        while (above.has_relative_path() && !has(above, log)) above = above.parent_path();
        std::set<std::filesystem::path> named;
        for (const std::filesystem::path given : followed) {
            if (has(given.parent_path(), log)) named.insert(given.parent_path());
        }
        if (has(above, log)) home = above;
        else if (named.size() == 1) home = *named.begin();
    }
    for (const std::filesystem::path given : followed) {
        if (is_pattern(given.native()) || series_name_of(given.filename().native()) != series) continue;
        if (given.parent_path() == path.parent_path()) return (path.parent_path() / series).string();
        if (given.filename() != name && !has(path.parent_path(), given.filename())) home = given.parent_path();
    }
    return (home / series).string();
}

bool is_shifted_from(std::string_view name, std::string_view earlier) {
    const auto log = log_name_of(name);
    const auto number_of = [&](std::string_view one) -> std::optional<std::uint64_t> {
        if (!is_rotation_of(one, log)) return std::nullopt;
        const auto [at, size] = find_stamp(one, log);
        return one[at] == '.' ? last_number(one.substr(at, size)) : std::nullopt;
    };
    const auto before = number_of(stem_of(earlier));
    return before && number_of(name) > before;
}

std::string literal_pattern(std::string_view text) {
    std::string pattern;
    for (const char character : text) {
        if (character == '\\') pattern += "[\\\\]";
        else if (is_pattern({&character, 1})) pattern += std::format("[{}]", character);
        else pattern += character;
    }
    return pattern;
}

std::string pattern_for(std::string_view name, std::string_view log) {
    const auto [at, size] = find_stamp(name, log);
    auto pattern = literal_pattern(name.substr(0, at));
    for (const char character : name.substr(at, size))
        pattern += is_digit(character) ? "[0-9]" : std::string{character};
    return pattern + literal_pattern(name.substr(at + size));
}

bool has_older_name(const std::string& one, const std::string& other) {
    // With numbered rotation, the name without a number is the newest.
    const auto shifts = [](const std::string& name) { return last_number(name).value_or(0); };
    if (shifts(one) != shifts(other)) return shifts(one) > shifts(other);
    return ::strverscmp(one.c_str(), other.c_str()) < 0;  // compares numerically, so 9 sorts before 10
}

}  // namespace anel::command
