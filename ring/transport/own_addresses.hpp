// Recognizes the addresses of this machine, cheaply enough for every ack.
#pragma once

#include <chrono>
#include <set>
#include <string>

#include "common/os/address.hpp"

namespace anel {

class OwnAddresses {
public:
    [[nodiscard]] bool contains(const std::string& numeric_host) {
        if (is_loopback(numeric_host)) return true;
        if (const auto now = std::chrono::steady_clock::now(); now >= refresh_at_) {
            own_ = interface_addresses();
            refresh_at_ = now + std::chrono::seconds{1};
        }
        return own_.contains(numeric_host);
    }

private:
    std::set<std::string> own_;
    std::chrono::steady_clock::time_point refresh_at_{};
};

}  // namespace anel
