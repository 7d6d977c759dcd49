// A background thread for multi-machine rings. Once a second, it checks the log's replicas on the NATS servers, and
// probes any running nodes that are outside the ring. Each warning is logged when it first appears.
#pragma once

#include <future>
#include <optional>
#include <stop_token>
#include <thread>
#include <zmq.hpp>

#include "common/os/synchronized.hpp"
#include "programs/aneld/monitoring/cluster_health.hpp"
#include "programs/aneld/monitoring/report.hpp"
#include "ring/transport/key_pair.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// The monitor's dependencies.
struct MonitorParts {
    NodeId self;
    Mailbox<ReportRequest>& report_requests;
    zmq::context_t& context;
    KeyPair key;  ///< this node's key, which authenticates it to its peers
    Synchronized<ClusterHealth>& shown;
};

class HealthMonitor {
public:
    HealthMonitor(MonitorParts parts, AskReplicas ask_replicas, AskServers ask_servers);

private:
    void poll(const std::stop_token& stop);
    [[nodiscard]] std::optional<Report> ask_loop(const std::stop_token& stop) const;
    /// Asks now and then, and continually while there is a problem. This runs in the background, so that a silent server
    /// does not delay the other polls.
    void ask_servers();
    void ask_outsiders(const Report& report);

    MonitorParts parts_;
    AskReplicas ask_replicas_;
    AskServers ask_servers_;
    std::future<std::vector<ServerHealth>> servers_;
    std::chrono::steady_clock::time_point next_survey_;
    ClusterHealth health_;
    std::jthread thread_;  ///< declared last, because it uses the other members
};

}  // namespace anel
