#include "programs/aneld/nats/health_monitor.hpp"

#include <chrono>
#include <future>
#include <nlohmann/json.hpp>

#include "common/os/log.hpp"
#include "common/os/periodic_thread.hpp"
#include "ring/core/version.hpp"
#include "ring/transport/metrics_asker.hpp"

namespace anel {
namespace {

constexpr std::chrono::seconds poll_period{1};
constexpr std::chrono::seconds survey_period{10};
constexpr std::chrono::milliseconds outsider_timeout_min{800};
constexpr std::chrono::milliseconds stop_poll_interval{20};

/// Returns a list of nodes from a peer's metrics. It is empty if the peer did not respond, or has no such list.
std::set<NodeId> nodes_listed(const std::string& metrics, const std::string& path) {
    const auto document = nlohmann::ordered_json::parse(metrics, nullptr, false);
    const nlohmann::ordered_json::json_pointer pointer{path};
    std::set<NodeId> nodes;
    if (!document.contains(pointer)) return nodes;
    for (const auto& node : document[pointer]) {
        if (node.is_number_unsigned()) nodes.insert(NodeId{node.get<std::uint64_t>()});
    }
    return nodes;
}

}  // namespace

HealthMonitor::HealthMonitor(MonitorParts parts, AskReplicas ask_replicas, AskServers ask_servers)
    : parts_{std::move(parts)},
      ask_replicas_{std::move(ask_replicas)},
      ask_servers_{std::move(ask_servers)},
      thread_{periodic_thread("anel-health", {}, poll_period, [this](const std::stop_token& stop) { poll(stop); })} {}

void HealthMonitor::poll(const std::stop_token& stop) {
    const auto before = health_.warnings();
    health_.observe(ask_replicas_());
    ask_servers();
    if (const auto report = ask_loop(stop)) {
        health_.observe(report->node.durable);
        ask_outsiders(*report);
    }
    parts_.shown.update([this](ClusterHealth& shown) { shown = health_; });
    const auto warnings = health_.warnings();
    log_new_warnings(before, warnings);
    if (warnings.empty() && !before.empty()) log_info("all warnings about servers and other nodes have cleared");
}

std::optional<Report> HealthMonitor::ask_loop(const std::stop_token& stop) const {
    ReportRequest request;
    auto report = request.get_future();
    parts_.report_requests.put(std::move(request));
    while (!stop.stop_requested()) {
        if (report.wait_for(stop_poll_interval) == std::future_status::ready) return report.get();
    }
    return std::nullopt;
}

void HealthMonitor::ask_servers() {
    if (servers_.valid()) {
        if (servers_.wait_for(std::chrono::seconds{0}) == std::future_status::timeout) return;
        health_.observe(servers_.get());
    }
    const auto now = std::chrono::steady_clock::now();
    if (now < next_survey_ && !health_.suspects_servers()) return;
    next_survey_ = now + survey_period;
    servers_ = std::async(ask_servers_);
}

void HealthMonitor::ask_outsiders(const Report& report) {
    const auto own = report.living.find(parts_.self);
    // Skip the probes if this node has deregistered, because its peers no longer recognize it.
    if (own == report.living.end()) return health_.observe({}, {}, {}, false);
    std::set<NodeId> members;
    if (report.node.phase == Phase::operational && report.node.view) {
        for (const auto& member : report.node.view->members) members.insert(member.id);
    }
    auto others = report.living;
    std::erase_if(others, [&](const auto& one) {
        if (!can_talk_to(one.second)) return true;  // the main loop already warns about incompatible versions
        return one.first == parts_.self || members.contains(one.first);
    });
    std::map<NodeId, ClusterHealth::NodeOutsideView> outsiders;
    auto unheard = members;
    const auto timeout = metrics_timeout(outsider_timeout_min, report.node.overdue_after);
    for (const auto& [node, metrics] : ask_metrics(parts_.context, parts_.key, others, timeout)) {
        outsiders[node] = {others.at(node).nodes, !metrics.empty(),
                           !nodes_listed(metrics, "/status/unreached").contains(parts_.self)};
        unheard.merge(nodes_listed(metrics, "/living"));
    }
    std::erase_if(unheard, [&](NodeId node) { return report.living.contains(node); });
    health_.observe(outsiders, unheard, own->second.nodes, report.node.readiness == Readiness::no_ring);
}

}  // namespace anel
