#include "ring/status/lookout.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <future>

#include "ring/transport/figures_asker.hpp"

namespace anel {
namespace {

constexpr std::chrono::seconds lookout_period{1};
constexpr std::chrono::milliseconds outsider_patience{800};
constexpr std::chrono::milliseconds stop_noticed_within{20};

/// Whether another node's figures say that it cannot reach this one.
bool names_unreached(const std::string& figures, NodeId self) {
    const auto document = nlohmann::json::parse(figures, nullptr, false);
    const nlohmann::json::json_pointer place{"/status/unreached"};
    if (!document.contains(place)) return false;
    const auto& nodes = document[place];
    return std::find(nodes.begin(), nodes.end(), nlohmann::json(self.value)) != nodes.end();
}

}  // namespace

Lookout::Lookout(Parts parts) : parts_{std::move(parts)}, thread_{[this](const std::stop_token& stop) { run(stop); }} {}

void Lookout::run(const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable_any never;
    while (!stop.stop_requested()) {
        const auto next_look = std::chrono::steady_clock::now() + lookout_period;
        const auto before = outlook_.troubles();
        outlook_.saw(parts_.ask_copies());
        if (const auto report = ask_loop(stop)) ask_outsiders(*report);
        parts_.shown.set(outlook_);
        const auto troubles = outlook_.troubles();
        for (const auto& line : troubles) {
            if (std::ranges::find(before, line) == before.end()) spdlog::warn("{}", line);
        }
        if (troubles.empty() && !before.empty()) spdlog::info("the trouble with servers or other nodes is over");
        never.wait_until(lock, stop, next_look, [] { return false; });
    }
}

std::optional<Report> Lookout::ask_loop(const std::stop_token& stop) const {
    ReportRequest request;
    auto report = request.get_future();
    parts_.report_requests.put(std::move(request));
    while (!stop.stop_requested()) {
        if (report.wait_for(stop_noticed_within) == std::future_status::ready) return report.get();
    }
    return std::nullopt;
}

void Lookout::ask_outsiders(const Report& report) {
    const auto own = report.living.find(parts_.self);
    // A node that has left the register is a stranger to the others.
    if (own == report.living.end()) return outlook_.saw({}, {}, false);
    const auto& view = report.node.view;
    auto others = report.living;
    std::erase_if(others, [&](const auto& one) {
        return one.first == parts_.self || (report.node.phase == Phase::operational && view && view->find(one.first));
    });
    std::map<NodeId, Outlook::Outsider> outsiders;
    for (const auto& [node, figures] : ask_figures(parts_.context, parts_.key, others, outsider_patience)) {
        outsiders[node] = {others.at(node).nodes, !figures.empty(), !names_unreached(figures, parts_.self)};
    }
    outlook_.saw(outsiders, own->second.nodes, report.node.readiness == Readiness::no_ring);
}

}  // namespace anel
