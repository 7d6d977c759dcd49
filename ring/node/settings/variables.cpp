#include "ring/node/settings/variables.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <numeric>

#include "common/lines.hpp"
#include "ring/node/settings/settings.hpp"

namespace anel {
namespace {

/// Kubernetes tells each pod where the Services of its namespace are. For example, a Service named anel-http becomes
/// ANEL_HTTP_PORT=tcp://10.96.0.8:8080, ANEL_HTTP_SERVICE_HOST, ANEL_HTTP_PORT_8080_TCP_ADDR, and more.
bool names_a_service(std::string_view name, std::string_view value) {
    const auto has = [&](std::string_view part) { return name.find(part) != name.npos; };
    const bool is_address = value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
    return (name.ends_with("_PORT") && is_address) || has("_SERVICE_HOST") || has("_SERVICE_PORT") ||
           (has("_PORT_") && (has("_TCP") || has("_UDP") || has("_SCTP")));
}

/// How many letters must be added, removed or changed to make one text of the other (Levenshtein).
std::size_t edit_distance(std::string_view one, std::string_view other) {
    std::vector<std::size_t> row(other.size() + 1);
    std::iota(row.begin(), row.end(), 0);
    for (const char letter : one) {
        auto diagonal = row[0]++;
        for (std::size_t at = 1; at < row.size(); ++at) {
            const auto changed = diagonal + (letter == other[at - 1] ? 0 : 1);
            diagonal = std::exchange(row[at], std::min({changed, row[at] + 1, row[at - 1] + 1}));
        }
    }
    return row.back();
}

}  // namespace

Variables own_variables() {
    Variables variables;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        std::string_view value{*entry};
        const auto name = take_until('=', value);
        if (!value.empty() && !names_a_service(name, value)) variables.emplace(name, value);
    }
    return variables;
}

std::vector<std::string> unknown_variables(const Variables& variables, bool near_only) {
    const std::vector<std::string> of_commands{"ANEL_CONFIG", "ANEL_DATA", "ANEL_KEY", "ANEL_NODES"};
    auto known = of_commands;
    for (const auto& setting : setting_table()) known.push_back(setting.environment);
    std::vector<std::string> lines;
    for (const auto& [name, value] : variables) {
        if (!name.starts_with("ANEL_") || std::ranges::find(known, name) != known.end()) continue;
        // ANEL_PORT is meant for PORT.
        const auto distance = [&, &wrong = name](const std::string& right) {
            return wrong == "ANEL_" + right ? 0 : edit_distance(wrong, right);
        };
        const auto nearest = std::ranges::min(near_only ? of_commands : known, {}, distance);
        if (near_only && distance(nearest) > 2) continue;
        lines.push_back(fmt::format("{} is set, but means nothing; the nearest name is {}", name, nearest));
    }
    return lines;
}

}  // namespace anel
