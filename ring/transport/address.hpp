// The addresses of a node: where it listens, and which ones it accepts from settings and other nodes.
#pragma once

#include <sys/socket.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/endpoint.hpp"

namespace anel {

/// `host:port`, or `[numeric IPv6]:port`. The port is from 1 to 65535.
[[nodiscard]] std::optional<Endpoint> parse_endpoint(std::string_view text);

inline constexpr auto unknown_address = "-";
/// An IPv4 or IPv6 address as text, without its port; `unknown_address` for any other.
[[nodiscard]] std::string numeric_host_of(const sockaddr* address);
/// A socket for both IPv4 and IPv6 sees the peer 192.0.2.1 as ::ffff:192.0.2.1. This gives 192.0.2.1 for both.
[[nodiscard]] inline std::string_view without_ipv4_mapping(std::string_view numeric_host) {
    constexpr std::string_view prefix = "::ffff:";
    return numeric_host.substr(numeric_host.starts_with(prefix) ? prefix.size() : 0);
}
/// The numeric address of this machine or container in its first network, IPv4 if it has one; 127.0.0.1 where there is
/// no network.
[[nodiscard]] std::string address_in_network();
/// Whether this host means all addresses of this machine. A socket can listen there, but not connect to it.
[[nodiscard]] bool is_any_host(const std::string& host);
/// Whether only this machine can reach this numeric host.
[[nodiscard]] bool is_loopback(const std::string& numeric_host);
/// Whether other machines can reach a port with this setting: a numeric host, `*` or `localhost`.
[[nodiscard]] bool listens_on_network(const std::string& bind);

/// The addresses to listen at for a setting: a numeric host, `*` for all, or `localhost`. The last one means
/// 127.0.0.1 and, if this machine has it, ::1, because a client may take either for localhost.
[[nodiscard]] std::vector<std::string> listening_hosts(const std::string& bind);

/// Whether tcp_address() could have made this text. A node connects to no other address that a peer sends.
[[nodiscard]] bool is_numeric_tcp_address(std::string_view text);

}  // namespace anel
