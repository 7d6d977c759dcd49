// A node's report as JSON for `anel status` and the status page, and as metrics.
#pragma once

#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "ring/node/daemon.hpp"
#include "ring/node/settings/settings.hpp"
#include "ring/services/feed/feed_metrics.hpp"
#include "ring/services/retention/retention_thread.hpp"
#include "ring/services/status/cluster_health.hpp"

namespace anel {

/// The HealthMonitor sets it, and any thread reads it.
class SharedHealth {
public:
    void set(const ClusterHealth& health) {
        const std::lock_guard lock{mutex_};
        health_ = health;
    }
    [[nodiscard]] ClusterHealth now() const {
        const std::lock_guard lock{mutex_};
        return health_;
    }

private:
    mutable std::mutex mutex_;
    ClusterHealth health_;
};

/// What stays the same from the start of a node to its end.
struct ProcessInfo {
    Settings settings;
    Incarnation incarnation;
    Moment started;
    const SharedHistogram& sync_us;  ///< how long syncs of the journal took
    const FeedMetrics& output_feed;
    /// What is wrong now with the servers that store the ledger, as lines for people.
    std::function<std::vector<std::string>()> warnings;
    const SharedHealth& health;  ///< empty on one folder
    const RetentionThread& retention;
    std::string power_cut_risk;  ///< of the data folder; empty: none is known
};

/// The phase of the node in one word, for example "operational".
[[nodiscard]] std::string_view state_of(const NodeStatus& status);
/// Why the node takes no messages; none: it takes them.
[[nodiscard]] std::optional<std::string_view> refuses_because(Readiness readiness);
/// The node's warnings, each with its hint. It may take messages all the same.
[[nodiscard]] std::vector<std::string> warnings_of(const Report& report, const ProcessInfo& process);
[[nodiscard]] nlohmann::ordered_json status_object(const Report& report, const ProcessInfo& process);
[[nodiscard]] std::string status_json(const Report& report, const ProcessInfo& process);
/// One line of JSON. Paths and names may contain bytes that are not UTF-8; these become the replacement character.
[[nodiscard]] std::string as_text(const nlohmann::ordered_json& json);

/// The JSON document that nodes send each other for the status page: the status, the counters and the histograms.
[[nodiscard]] std::string metrics_json(const Report& report, const ProcessInfo& process);
/// In the text format of Prometheus. The HELP lines are the documentation of the metrics.
[[nodiscard]] std::string metrics_text(const Report& report, const ProcessInfo& process);

}  // namespace anel
