// Counts the rejections on all of a node's ports, and logs them at a limited rate.
//
// For example, 192.0.2.7 sends a thousand requests without a key, and then tries the cluster port. All 1001 rejections
// are counted, and only the first is logged. If 192.0.2.8 is rejected in between, it gets its own line.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "ring/transport/counters.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// Thread-safe. Lines are queued for the main loop, because logging may block and must not stall the guard or the HTTP
/// server.
class RefusalLog {
public:
    using Clock = std::chrono::steady_clock;
    using Reason = std::uint64_t RefusalCounters::*;

    /// Counts and logs a rejection. Logging is limited to one line per address per minute, and to ten addresses per
    /// minute.
    /// @param address  numeric, without a port
    /// @param why  the reason to log, which must not contain data from the peer
    void add(Reason reason, std::string_view address, std::string_view why, Clock::time_point now = Clock::now());
    /// Logs advice about a peer that may be misconfigured. This does not count as a rejection. In ten minutes, it logs
    /// each hint once per address, and at most 64 lines.
    void add_hint(std::string_view address, std::string_view hint, Clock::time_point now = Clock::now());
    [[nodiscard]] RefusalCounters counters() const;
    /// Readable while lines are queued.
    [[nodiscard]] int descriptor() const { return lines_.descriptor(); }
    [[nodiscard]] std::vector<std::string> take_lines() { return lines_.take(); }

private:
    Mailbox<std::string> lines_;
    mutable std::mutex mutex_;  ///< guards the members below
    RefusalCounters counters_;
    std::map<std::string, Clock::time_point> logged_;  ///< when each address was logged in the last minute
    std::map<std::string, Clock::time_point> hinted_;  ///< when each line of add_hint() was logged
    std::uint64_t left_out_ = 0;                       ///< rejections that were not logged since the last log line
};

}  // namespace anel
