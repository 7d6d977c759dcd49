// Parses and classifies network addresses from settings and from other nodes.
#pragma once

#include <sys/socket.h>

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/protocol/endpoint.hpp"

namespace anel {

/// Parses `host:port` or `[numeric IPv6]:port`. The port must be between 1 and 65535.
[[nodiscard]] std::optional<Endpoint> parse_endpoint(std::string_view text);

inline constexpr auto unknown_address = "-";
/// Formats an IPv4 or IPv6 address without its port. Returns `unknown_address` for other families.
[[nodiscard]] std::string numeric_host_of(const sockaddr* address);
/// The numeric host at the other end of a TCP connection; `unknown_address` if it has just closed.
[[nodiscard]] std::string peer_address(int descriptor);
/// Returns the port at our end of a TCP socket, or 0 if the descriptor is something else.
[[nodiscard]] std::uint16_t local_port(int descriptor);
/// Converts ::ffff:192.0.2.1, as reported by a dual-stack socket, to 192.0.2.1.
[[nodiscard]] inline std::string_view without_ipv4_mapping(std::string_view numeric_host) {
    constexpr std::string_view prefix = "::ffff:";
    return numeric_host.substr(numeric_host.starts_with(prefix) ? prefix.size() : 0);
}
/// Returns the address of the first active non-loopback interface, preferring IPv4. Returns 127.0.0.1 if there is no
/// network.
[[nodiscard]] std::string address_in_network();
/// Returns the numeric addresses of all network interfaces.
[[nodiscard]] std::set<std::string> interface_addresses();
/// Whether this is a wildcard address, which is valid for listening but not for connecting.
[[nodiscard]] bool is_any_host(const std::string& host);
/// Whether only this machine can reach this numeric host.
[[nodiscard]] bool is_loopback(const std::string& numeric_host);
/// Whether a peer with this address counts as local: only 127.0.0.1 and ::1 do. Port forwarders and service meshes
/// connect from the machine's other addresses, such as 127.0.0.6, so that they are not mistaken for local programs.
[[nodiscard]] inline bool is_local_peer(std::string_view numeric_host) {
    return without_ipv4_mapping(numeric_host) == "127.0.0.1" || numeric_host == "::1";
}
/// Returns true if other machines can reach a port bound to `bind`, which is a numeric host, `*` or `localhost`.
[[nodiscard]] bool listens_on_network(const std::string& bind);

/// Binds or connects a socket to an address. Like bind(2), it returns 0, or -1 with errno set.
using SocketTrial = std::function<int(int socket, const sockaddr* address, socklen_t length)>;
/// Runs `trial` on a temporary socket of this type. Returns 0 or an errno value: EINVAL if the host is not numeric.
[[nodiscard]] int try_socket(const Endpoint& at, int type, const SocketTrial& trial);
/// Returns the error from listening on the port, or an empty string if it is free.
/// @param bind  a numeric host, `*` or `localhost`
[[nodiscard]] std::string listening_problem(const std::string& bind, std::uint16_t port);

/// Expands a bind setting, which is a numeric host, `*` or `localhost`. `localhost` expands to 127.0.0.1 and, if
/// available, ::1, because clients may resolve it to either.
[[nodiscard]] std::vector<std::string> listening_hosts(const std::string& bind);

/// Whether the text has the format that tcp_address() produces. A node ignores any other address from a peer.
[[nodiscard]] bool is_numeric_tcp_address(std::string_view text);

}  // namespace anel
