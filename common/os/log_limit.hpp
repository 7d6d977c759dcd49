// Rate-limits a log message to one line every few seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/base/instant.hpp"

namespace anel {

class LogLimit {
public:
    /// Returns the number of lines suppressed since the last one was logged, or nullopt if this line must be suppressed
    /// too.
    [[nodiscard]] std::optional<std::uint64_t> may_log(Instant now) {
        if (logged_at_ && now - *logged_at_ < interval) {
            ++held_back_;
            return std::nullopt;
        }
        logged_at_ = now;
        return std::exchange(held_back_, 0);
    }

private:
    static constexpr std::chrono::seconds interval{5};

    std::optional<Instant> logged_at_;
    std::uint64_t held_back_ = 0;
};

}  // namespace anel
