// A host and a port: as a name, which people write, and as numbers, which sockets need.
#pragma once

#include <cstdint>
#include <string>

#include "common/result.hpp"

namespace anel {

struct Endpoint {
    std::string host;
    std::uint16_t port = 0;
    friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

/// `host:port`, or `[numeric IPv6]:port`.
[[nodiscard]] std::string to_text(const Endpoint& endpoint);
/// `tcp://1.2.3.4:5` or `tcp://[::1]:5`, the form that ZeroMQ takes.
[[nodiscard]] std::string tcp_address(const std::string& numeric_host, std::uint16_t port);

[[nodiscard]] bool is_numeric_host(const std::string& host);
[[nodiscard]] bool is_ipv6(const std::string& numeric_host);
/// The numeric address of a host name, IPv4 if it has one. Blocks, perhaps for seconds. The error names the host.
[[nodiscard]] Result<std::string> resolve_host(const std::string& host);

}  // namespace anel
