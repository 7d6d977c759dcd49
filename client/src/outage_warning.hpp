// Warns once per outage when a client or reader cannot reach any node. Both retry forever, so a wrong address would
// otherwise look like a slow or idle ring.
#pragma once

#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "common/base/instant.hpp"

namespace anel::client {

class OutageWarning {
public:
    static constexpr Duration warn_after = std::chrono::seconds{5};

    /// @param warn  if empty, warnings are printed to standard error
    explicit OutageWarning(std::function<void(const std::string&)> warn) : warn_{std::move(warn)} {}

    /// @param why  the current error, or an empty string if there is none
    void update(const std::string& why, Instant now) {
        if (why.empty()) {
            since_.reset();
            has_warned_ = false;
            return;
        }
        since_ = since_.value_or(now);
        if (now < *since_ + warn_after || std::exchange(has_warned_, true)) return;
        warn(why + "; still trying");
    }

    void warn(const std::string& line) const {
        if (warn_) warn_(line);
        else std::fputs(("anel: " + line + "\n").c_str(), stderr);
    }

private:
    std::function<void(const std::string&)> warn_;
    std::optional<Instant> since_;
    bool has_warned_ = false;
};

}  // namespace anel::client
