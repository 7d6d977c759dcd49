// Formatting and resolution of network addresses.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.hpp"

namespace anel {

struct Endpoint {
    std::string host;
    std::uint16_t port = 0;
    friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

/// Formats the endpoint as `host:port`, with brackets around an IPv6 address.
[[nodiscard]] std::string to_text(const Endpoint& endpoint);
/// Returns a ZeroMQ address such as `tcp://1.2.3.4:5` or `tcp://[::1]:5`.
[[nodiscard]] std::string tcp_address(const std::string& numeric_host, std::uint16_t port);

/// An endpoint in the form that bind() and connect() take.
struct SocketAddress {
    sockaddr_storage storage{};
    socklen_t length = 0;

    /// Returns nullopt if the host is not numeric.
    [[nodiscard]] static std::optional<SocketAddress> of(const Endpoint& endpoint);
    [[nodiscard]] int family() const { return storage.ss_family; }
    [[nodiscard]] const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
};

[[nodiscard]] bool is_numeric_host(const std::string& host);
[[nodiscard]] bool is_ipv6(const std::string& numeric_host);
/// Resolves a host name to a numeric address, preferring IPv4. May block for several seconds.
/// Fails with `io_failed` if the name cannot be resolved.
Result<std::string> resolve_host(const std::string& host);

}  // namespace anel
