// What is wrong with the servers that store the ledger, for a node's log and its status.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/result.hpp"

namespace anel {

/// Any thread may call.
class Warnings {
public:
    using Clock = std::chrono::steady_clock;
    /// All that was refused is tried again well within this time.
    static constexpr std::chrono::seconds lasts_for{5};

    using Say = std::function<void(const std::string&)>;
    Warnings() = default;
    /// @param begins  gets the message of a new warning   @param ends  gets only its cause
    Warnings(Say begins, Say ends);

    /// For what has just happened, such as a refusal. The warning lasts until it has not been reported for `lasts_for`.
    void report(const Error& error, Clock::time_point now = Clock::now());
    /// For a state. The warning lasts until the next call with this topic. @param error  none: all is well
    void set(const std::string& topic, const std::optional<Error>& error);
    /// Ends all warnings of report(), because what was refused has worked since.
    void end_reported();
    [[nodiscard]] std::vector<std::string> all(Clock::time_point now = Clock::now());

private:
    Say begins_ = [](const std::string&) {};
    Say ends_ = begins_;
    std::mutex mutex_;                                                     ///< guards all that follows
    std::map<std::string, std::pair<Error, Clock::time_point>> reported_;  ///< by cause
    std::map<std::string, std::optional<Error>> states_;                   ///< by topic
};

}  // namespace anel
