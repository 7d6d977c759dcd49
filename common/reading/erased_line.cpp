#include "common/reading/erased_line.hpp"

#include <algorithm>

namespace anel {

std::string_view kept_part_of(std::string_view line) {
    auto rest = line;
    const auto take_member = [&](std::string_view key, std::string_view characters, std::string_view ending) {
        const auto end = rest.starts_with(key) ? rest.find_first_not_of(characters, key.size()) : rest.npos;
        if (end == rest.npos || !rest.substr(end).starts_with(ending)) return false;
        rest.remove_prefix(end + ending.size());
        return true;
    };
    constexpr std::string_view digits = "0123456789";
    if (!take_member(R"({"sequence":)", digits, ",") || !take_member(R"("round":)", digits, ",")) return {};
    take_member(R"("time":")", "0123456789-T:.Z", "\",");  // some lines of formats 1 to 7 have none
    return line.substr(0, line.size() - rest.size());
}

std::optional<std::string_view> hash_of_erased(std::string_view line) {
    if (line.size() <= erased_tail_bytes) return std::nullopt;
    const auto tail = line.substr(line.size() - erased_tail_bytes);
    if (!tail.starts_with(erased_key) || !tail.ends_with(erased_ending)) return std::nullopt;
    const auto kept = kept_part_of(line).size();
    const auto value = tail.substr(erased_key.size(), erased_hash_bytes + erased_letters);
    const auto is_base64 = [](char byte) {
        return (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') || (byte >= '/' && byte <= '9') ||
               byte == '+' || byte == '=';
    };
    if (kept == 0 || line.find_first_not_of(' ', kept) != line.size() - tail.size()) return std::nullopt;
    return std::ranges::all_of(value, is_base64) ? std::optional{value.substr(0, erased_hash_bytes)} : std::nullopt;
}

}  // namespace anel
