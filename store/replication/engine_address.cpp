#include "store/replication/engine_address.hpp"

#include <algorithm>

#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::string_view scheme_end = "://";

/// Parses an address that has no options.
std::optional<EngineAddress> parse_servers_and_name(std::string_view text) {
    constexpr std::size_t name_bytes_max = 64;
    const auto slash = text.rfind('/');
    const auto scheme = text.substr(0, text.find(scheme_end));
    const auto prefix = std::string{scheme}.append(scheme_end);
    if (!text.starts_with(prefix) || slash < prefix.size()) return std::nullopt;
    EngineAddress address{.scheme = std::string{scheme}, .servers = {}, .name = std::string{text.substr(slash + 1)}};
    const auto is_name_character = [](char letter) {
        return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
               (letter >= '0' && letter <= '9') || letter == '-' || letter == '_';
    };
    if (address.name.empty() || address.name.size() > name_bytes_max ||
        !std::all_of(address.name.begin(), address.name.end(), is_name_character)) {
        return std::nullopt;
    }
    for (auto rest = text.substr(prefix.size(), slash - prefix.size()); !rest.empty();) {
        const auto server = take_until(',', rest);
        if (server.empty()) return std::nullopt;
        address.servers.push_back(prefix + std::string{server});
    }
    return address.servers.empty() ? std::nullopt : std::optional{address};
}

/// Parses the text after the question mark. Returns false for an unknown option or a relative path.
bool take_options(std::string_view options, EngineAddress& address) {
    do {
        auto value = take_until('&', options);
        if (value == "unchecked") {
            address.unchecked = true;
            continue;
        }
        const auto name = take_until('=', value);
        auto* file = name == "ca"      ? &address.ca
                     : name == "cert"  ? &address.cert
                     : name == "key"   ? &address.key
                     : name == "creds" ? &address.creds
                                       : nullptr;
        if (file == nullptr || !value.starts_with('/')) return false;
        *file = value;
    } while (!options.empty());
    return address.key.empty() || !address.cert.empty();
}

/// Returns where the options of a valid address start, or npos. A password can also contain a question mark.
std::size_t options_at(std::string_view text) {
    auto at = text.find('?');
    for (; at != text.npos; at = text.find('?', at + 1)) {
        EngineAddress unused;
        if (take_options(text.substr(at + 1), unused) && parse_servers_and_name(text.substr(0, at))) break;
    }
    return at;
}

}  // namespace

std::optional<EngineAddress> parse_engine_address(std::string_view text) {
    const auto at = options_at(text);
    auto address = parse_servers_and_name(text.substr(0, at));
    if (at != text.npos) take_options(text.substr(at + 1), *address);
    // Reject server names that contain an option. Otherwise, the file path in a mistyped option could be parsed as the
    // ledger name.
    const auto has_option = [](std::string_view server) { return without_login(server).find('?') != server.npos; };
    return address && std::ranges::none_of(address->servers, has_option) ? address : std::nullopt;
}

std::string_view without_login(std::string_view server) {
    if (const auto at = server.rfind('@'); at != server.npos) return server.substr(at + 1);
    const auto scheme = server.find(scheme_end);
    return scheme == server.npos ? server : server.substr(scheme + scheme_end.size());
}

std::string hide_passwords(std::string_view text) {
    const auto files = text.substr(std::min(options_at(text), text.size()));
    text.remove_suffix(files.size());
    const auto scheme = text.substr(0, text.find('@')).find(scheme_end);
    std::string shown{text.substr(0, scheme == text.npos ? 0 : scheme + scheme_end.size())};
    text.remove_prefix(shown.size());
    // A password may contain commas, so any list item before the last @ could be part of one. Redact them all.
    while (text.find('@') != text.npos) {
        const auto server = take_until(',', text);
        shown += "***";
        if (const auto at = server.rfind('@'); at != server.npos) shown += server.substr(at);
        if (!text.empty()) shown += ',';
    }
    shown += text;
    // An invalid option may contain a secret instead of a file name.
    if (const auto value = shown.find('=', shown.find('?')); value != shown.npos)
        shown.replace(value, shown.npos, "=***");
    return shown.append(files);
}

}  // namespace anel
