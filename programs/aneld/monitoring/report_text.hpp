// Formats a node's report as JSON, for `anel status` and the status page, and as Prometheus metrics.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/os/synchronized.hpp"
#include "programs/aneld/feed/output_feed.hpp"
#include "programs/aneld/monitoring/cluster_health.hpp"
#include "programs/aneld/monitoring/report.hpp"
#include "programs/shared/reported_status.hpp"
#include "programs/shared/settings/settings.hpp"

namespace anel {

/// Settings and references that remain valid for the lifetime of the node.
struct ProcessInfo {
    Settings settings;
    Incarnation incarnation;
    Moment started;
    const Synchronized<Histogram>& sync_us;  ///< journal sync durations
    const FeedMetrics& output_feed;
    /// Returns the current warnings about the NATS servers that store the ledger.
    std::function<std::vector<std::string>()> warnings;
    const Synchronized<ClusterHealth>& health;  ///< empty unless the ledger is replicated
    const FolderHealth& folder;
    std::string power_cut_risk;  ///< why the data folder is unsafe on power loss; empty if no risk is known
};

[[nodiscard]] ReportedStatus status_of(const Report& report, const ProcessInfo& process);
/// Serializes JSON on one line, replacing invalid UTF-8 with U+FFFD.
[[nodiscard]] std::string as_text(const nlohmann::ordered_json& json);

/// The reply to a `status` request.
[[nodiscard]] std::string status_json(const Report& report, const ProcessInfo& process);
/// The JSON document that nodes send each other for the status page: the status, the counters and the histograms.
[[nodiscard]] std::string metrics_json(const Report& report, const ProcessInfo& process);
/// Returns the metrics in the Prometheus text format. The metrics reference is generated from the HELP lines.
[[nodiscard]] std::string metrics_text(const Report& report, const ProcessInfo& process);

}  // namespace anel
