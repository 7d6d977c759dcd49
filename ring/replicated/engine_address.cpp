#include "ring/replicated/engine_address.hpp"

#include <algorithm>

#include "common/lines.hpp"

namespace anel {
namespace {

constexpr std::string_view scheme_end = "://";

}  // namespace

std::optional<EngineAddress> parse_engine_address(std::string_view text) {
    constexpr std::string_view option = "?unchecked";
    constexpr std::size_t name_bytes_max = 64;
    const bool unchecked = text.ends_with(option);
    if (unchecked) text.remove_suffix(option.size());
    const auto slash = text.rfind('/');
    const auto scheme = text.substr(0, text.find(scheme_end));
    const auto prefix = std::string{scheme}.append(scheme_end);
    if (!text.starts_with(prefix) || slash < prefix.size()) return std::nullopt;
    EngineAddress address{std::string{scheme}, {}, std::string{text.substr(slash + 1)}, unchecked};
    const auto is_fine = [](char letter) {
        return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
               (letter >= '0' && letter <= '9') || letter == '-' || letter == '_';
    };
    if (address.name.empty() || address.name.size() > name_bytes_max ||
        !std::all_of(address.name.begin(), address.name.end(), is_fine)) {
        return std::nullopt;
    }
    for (auto rest = text.substr(prefix.size(), slash - prefix.size()); !rest.empty();) {
        const auto server = take_until(',', rest);
        if (server.empty()) return std::nullopt;
        address.servers.push_back(prefix + std::string{server});
    }
    return address.servers.empty() ? std::nullopt : std::optional{address};
}

std::string hide_passwords(std::string_view text) {
    const auto scheme = text.substr(0, text.find('@')).find(scheme_end);
    std::string shown{text.substr(0, scheme == text.npos ? 0 : scheme + scheme_end.size())};
    text.remove_prefix(shown.size());
    // A piece without an @ is hidden as a whole if an @ follows, because a password may have a comma by mistake.
    while (text.find('@') != text.npos) {
        const auto server = take_until(',', text);
        shown += "***";
        if (const auto at = server.rfind('@'); at != server.npos) shown += server.substr(at);
        if (!text.empty()) shown += ',';
    }
    return shown.append(text);
}

}  // namespace anel
