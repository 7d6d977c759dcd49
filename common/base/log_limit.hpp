// Limits how often a repeated line is logged.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/base/instant.hpp"

namespace anel {

/// Allows one line per topic in each period. Not thread-safe.
class LogLimit {
public:
    LogLimit() = default;
    /// @param topics_max  how many topics may be logged in any period
    explicit LogLimit(Duration period, std::size_t topics_max = SIZE_MAX) : period_{period}, topics_max_{topics_max} {}

    /// Returns how many lines of any topic were suppressed since the last one was logged, or nullopt if this line must
    /// be suppressed too.
    [[nodiscard]] std::optional<std::uint64_t> may_log(Instant now, const std::string& topic = {}) {
        const auto has_expired = [&](const auto& logged) { return now - logged.second >= period_; };
        if (const auto logged = logged_at_.find(topic); logged == logged_at_.end() || has_expired(*logged)) {
            std::erase_if(logged_at_, has_expired);
            if (logged_at_.size() < topics_max_) {
                logged_at_.emplace(topic, now);
                return std::exchange(suppressed_, 0);
            }
        }
        ++suppressed_;
        return std::nullopt;
    }

private:
    Duration period_ = std::chrono::seconds{5};
    std::size_t topics_max_ = SIZE_MAX;
    std::map<std::string, Instant> logged_at_;  ///< by topic
    std::uint64_t suppressed_ = 0;
};

}  // namespace anel
