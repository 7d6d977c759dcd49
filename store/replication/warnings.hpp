// Tracks problems with the ledger's servers for a node's log and status.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace anel {

/// Thread-safe.
class Warnings {
public:
    using Clock = std::chrono::steady_clock;
    /// How long a warning from report() stays active. Rejected requests are retried more often than this, so the
    /// warning does not expire while the problem persists.
    static constexpr std::chrono::seconds time_to_live{5};

    using Callback = std::function<void(const std::string&)>;
    Warnings() = default;
    /// @param begins  called with the message of a new warning
    /// @param ends  called with the cause of a resolved warning
    Warnings(Callback begins, Callback ends);

    /// Reports an event, such as a rejection. The warning expires `time_to_live` after the last report.
    void report(const Error& error, Clock::time_point now = Clock::now());
    /// Sets a warning that lasts until the next call with this topic. Pass nullopt to clear it.
    void set(const std::string& topic, const std::optional<Error>& error);
    /// Clears all warnings from report(). Call this once the rejected operation has succeeded.
    void end_reported();
    [[nodiscard]] std::vector<std::string> all(Clock::time_point now = Clock::now());

private:
    Callback begins_ = [](const std::string&) {};
    Callback ends_ = begins_;
    std::mutex mutex_;                                                     ///< guards the members below
    std::map<std::string, std::pair<Error, Clock::time_point>> reported_;  ///< by cause
    std::map<std::string, std::optional<Error>> states_;                   ///< by topic
};

}  // namespace anel
