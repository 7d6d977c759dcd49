// Tells peers on this machine from those on others.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <string_view>

#include "common/os/address.hpp"

namespace anel {

/// A program that connects to one of this machine's network addresses does not come from loopback, but from such an
/// address. Another machine cannot complete a TCP handshake with it.
class LocalPeers {
public:
    /// @param numeric_host  the peer's address; `unknown_address` is not local
    [[nodiscard]] bool contains(std::string_view numeric_host) {
        const std::string host{without_ipv4_mapping(numeric_host)};
        if (is_loopback(host)) return true;
        if (const auto now = std::chrono::steady_clock::now(); now >= refresh_at_) {
            own_ = interface_addresses();
            refresh_at_ = now + std::chrono::seconds{1};
        }
        return own_.contains(host);
    }

private:
    std::set<std::string> own_;
    std::chrono::steady_clock::time_point refresh_at_{};
};

}  // namespace anel
