// The data that the main loop provides to `anel status`, the status page and the metrics.
#pragma once

#include <deque>
#include <future>
#include <string>
#include <vector>

#include "programs/aneld/monitoring/observer.hpp"
#include "ring/core/node.hpp"
#include "ring/core/node_register.hpp"
#include "ring/transport/counters.hpp"
#include "store/retention/folder_health.hpp"

namespace anel {

/// How far a replica has followed the replicated log.
struct ReplicaProgress {
    Round received;  ///< the last round that has arrived from the servers
    Round stored;    ///< the last round that is durable in the folder
};

/// A consistent snapshot of a running node's state.
struct Report {
    NodeStatus node;
    LedgerId ledger;
    RingCounters ring;
    RingHistograms histograms;
    TokenSeen token;
    std::deque<ViewSeen> views;
    TransportCounters transport;
    RefusalCounters refusals;
    Registrations living;                 ///< includes this node
    bool keys_needed = false;             ///< clients without a key are refused
    bool open = false;                    ///< see Transport::is_open()
    std::vector<std::string> warnings{};  ///< the main loop's warnings, each with a hint
    bool slow_acks = false;
    std::optional<ReplicaProgress> replica{};
    TokenHistory history{};
    FolderReport folder{};
};
/// A request for a report from another thread.
using ReportRequest = std::promise<Report>;

}  // namespace anel
