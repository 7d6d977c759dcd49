// Once a second, asks the servers about the copies of the log, and the living nodes outside the ring whether they can
// be reached. It has a thread of its own, and logs each warning when it begins. Only nodes on several machines have
// one.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>
#include <zmq.hpp>

#include "ring/services/keys/key_pair.hpp"
#include "ring/services/status/report_text.hpp"

namespace anel {

/// What the monitor needs of its node.
struct MonitorParts {
    NodeId self;
    Mailbox<ReportRequest>& report_requests;
    zmq::context_t& context;
    KeyPair key;  ///< of this node: the others answer only nodes
    SharedHealth& shown;
};

class HealthMonitor {
public:
    HealthMonitor(MonitorParts parts, AskCopies ask_copies);

private:
    void run(const std::stop_token& stop);
    [[nodiscard]] std::optional<Report> ask_loop(const std::stop_token& stop) const;
    void ask_outsiders(const Report& report);

    MonitorParts parts_;
    AskCopies ask_copies_;
    ClusterHealth health_;
    std::jthread thread_;  ///< last, because it uses the other members
};

}  // namespace anel
