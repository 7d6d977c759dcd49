// Counts the refusals at all ports of a node, and logs them at a limited rate.
//
// For example, 192.0.2.7 sends a thousand requests without a key, and then tries the cluster port. All 1001 refusals
// are counted, and only the first is logged. If 192.0.2.8 is refused in between, it gets a line of its own.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ring/transport/counters.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// Its functions may be called on any thread. The lines wait here for the node's loop, because writing one may block,
/// and the guard and the HTTP server must go on.
class RefusalLog {
public:
    using Clock = std::chrono::steady_clock;
    using Reason = std::uint64_t RefusalCounters::*;

    /// Counts a refusal. Logs it, unless this address or ten others were logged in the last minute.
    /// @param address  numeric, without a port
    /// @param why  for the operator. It must not contain anything that the peer has sent
    void add(Reason reason, std::string_view address, std::string_view why, Clock::time_point now = Clock::now());
    /// Logs a line about a peer that may be harmless, so it is not counted. Only once for an address, and for 64 at most.
    void add_hint(std::string_view address, std::string_view hint);
    [[nodiscard]] RefusalCounters counters() const;
    /// Readable while lines wait.
    [[nodiscard]] int descriptor() const { return lines_.descriptor(); }
    [[nodiscard]] std::vector<std::string> take_lines() { return lines_.take(); }

private:
    Mailbox<std::string> lines_;
    mutable std::mutex mutex_;  ///< guards what follows
    RefusalCounters counters_;
    std::map<std::string, Clock::time_point> logged_;  ///< the addresses of the last minute's lines, and when
    std::set<std::string> hinted_;
    std::uint64_t left_out_ = 0;  ///< refusals since the last line
};

}  // namespace anel
