// Counts the rejections on all of a node's ports, and logs them at a limited rate.
//
// For example, 192.0.2.7 sends a thousand requests without a key, and then tries the cluster port. All 1001 rejections
// are counted, and only the first is logged. If 192.0.2.8 is rejected in between, it gets its own line.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/log_limit.hpp"
#include "common/os/clock.hpp"
#include "ring/transport/counters.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// Thread-safe. Lines are queued for the main loop, because logging may block and must not stall the guard or the HTTP
/// server.
class RefusalLog {
public:
    using Reason = std::uint64_t RefusalCounters::*;

    /// Counts and logs a rejection. Logging is limited to one line per address per minute, and to ten addresses per
    /// minute.
    /// @param address  numeric, without a port
    /// @param why  the reason to log, which must not contain data from the peer
    void add(Reason reason, std::string_view address, std::string_view why, Instant now = steady_now());
    /// Logs advice about a peer that may be misconfigured. This does not count as a rejection. In ten minutes, it logs
    /// each hint once per address, and at most 64 lines.
    void add_hint(std::string_view address, std::string_view hint, Instant now = steady_now());
    [[nodiscard]] RefusalCounters counters() const;
    /// Readable while lines are queued.
    [[nodiscard]] int descriptor() const { return lines_.descriptor(); }
    [[nodiscard]] std::vector<std::string> take_lines() { return lines_.take(); }

private:
    Mailbox<std::string> lines_;
    mutable std::mutex mutex_;  ///< guards the members below
    RefusalCounters counters_;
    LogLimit refusal_limit_{std::chrono::minutes{1}, 10};  ///< by address
    LogLimit hint_limit_{std::chrono::minutes{10}, 64};    ///< by line
};

}  // namespace anel
