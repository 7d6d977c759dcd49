#include "programs/shared/settings/variables.hpp"

#include <unistd.h>

#include <algorithm>
#include <format>

#include "common/text/lines.hpp"
#include "programs/shared/cli/edit_distance.hpp"
#include "programs/shared/settings/settings.hpp"

namespace anel {
namespace {

/// Detects the variables that Kubernetes sets for each Service. For example, a Service named anel-http produces
/// ANEL_HTTP_PORT=tcp://10.96.0.8:8080, ANEL_HTTP_SERVICE_HOST, ANEL_HTTP_PORT_8080_TCP_ADDR, and more.
bool names_a_service(std::string_view name, std::string_view value) {
    const auto has = [&](std::string_view part) { return name.find(part) != name.npos; };
    const bool is_address = value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
    return (name.ends_with("_PORT") && is_address) || has("_SERVICE_HOST") || has("_SERVICE_PORT") ||
           (has("_PORT_") && (has("_TCP") || has("_UDP") || has("_SCTP")));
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
    const std::vector<std::string> of_commands{"ANEL_DATA", "ANEL_FEEDS", "ANEL_KEY", "ANEL_NODES"};
    auto known = of_commands;
    for (const auto& setting : setting_table()) known.push_back(setting.environment);
    std::vector<std::string> lines;
    for (const auto& [name, value] : variables) {
        if (!name.starts_with("ANEL_") || std::ranges::find(known, name) != known.end()) continue;
        // If the name is valid without its ANEL_ prefix, suggest that form, such as PORT for ANEL_PORT.
        const auto distance = [&, &wrong = name](const std::string& right) {
            return wrong == "ANEL_" + right ? 0 : edit_distance(wrong, right);
        };
        const auto nearest = std::ranges::min(near_only ? of_commands : known, {}, distance);
        if (near_only && distance(nearest) > 2) continue;
        lines.push_back(std::format("{} is not a known variable; did you mean {}?", name, nearest));
    }
    return lines;
}

}  // namespace anel
