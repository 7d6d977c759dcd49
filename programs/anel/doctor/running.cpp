#include "programs/anel/doctor/running.hpp"

#include <algorithm>
#include <format>

#include "common/text/lines.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "ring/ledger/register_files.hpp"

namespace anel::command::doctor {
namespace {

/// Returns the running node that corresponds to these settings, if any.
std::optional<NodeId> running_of(const Settings& settings, const Registrations& living) {
    if (settings.id) return living.contains(*settings.id) ? settings.id : std::nullopt;
    const auto found = std::find_if(living.begin(), living.end(), [&](const auto& node) {
        return settings.port != 0 && node.second.clients.ends_with(std::format(":{}", settings.port));
    });
    return found == living.end() ? std::nullopt : std::optional{found->first};
}

std::vector<NodeAnswer> ask_each(const Registrations& nodes, const Settings& settings, int timeout_ms) {
    std::vector<std::string> addresses;
    for (const auto& [node, at] : nodes) addresses.push_back(at.clients);
    return ask_all(addresses, timeout_ms, {settings.data}, directory_of(settings.data).get());
}

}  // namespace

RunningNodes ask_running(const Settings& settings, int timeout_ms) {
    const auto here = RegisterFiles::living_in(settings.data);
    auto answers = ask_each(here, settings, timeout_ms);
    const auto* status = here.size() == 1 && answers.front().status ? &*answers.front().status : nullptr;
    if (status == nullptr || !status->is_replicated()) {
        const bool is_alone_here = !settings.ledger.empty() && !here.empty();
        return {here, std::move(answers), is_alone_here ? here.begin()->first : running_of(settings, here), false};
    }
    const NodeId own{status->node};
    Registrations living;
    for (const auto& one : status->living) {
        living[{one.node}] = {{}, one.cluster_address, one.address, {}};
    }
    // Reuse the local node's response instead of querying its advertised address, which may be wrong. Also add the node
    // to `living`, because it may be missing from its own list after a pause.
    auto others = living;
    others.erase(own);
    living.try_emplace(own, here.begin()->second);
    auto all = ask_each(others, settings, timeout_ms);
    all.insert(all.begin() + std::distance(living.begin(), living.find(own)), answers.front());
    return {std::move(living), std::move(all), own, true};
}

void repeat_warnings(const NodeAnswer& answer, Findings& findings) {
    if (!answer.status) return;
    const auto what = std::format("node {} says", answer.status->node);
    for (const auto& line : answer.status->warnings) {
        if (std::ranges::find(findings, line, &Finding::text) != findings.end()) continue;
        findings.push_back({Level::warn, what, answer.address, line});
    }
}

}  // namespace anel::command::doctor
