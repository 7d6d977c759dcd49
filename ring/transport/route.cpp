#include "ring/transport/route.hpp"

#include <sys/socket.h>

#include "common/os/address.hpp"

namespace anel {

std::optional<std::string> address_towards(const std::string& numeric_host) {
    sockaddr_storage storage{};
    auto* here = reinterpret_cast<sockaddr*>(&storage);
    // Connecting a UDP socket selects a route without sending anything.
    const auto find_route = [here](int socket, const sockaddr* there, socklen_t length) {
        return ::connect(socket, there, length) == 0 ? ::getsockname(socket, here, &length) : -1;
    };
    if (try_socket({numeric_host, 9}, SOCK_DGRAM, find_route) != 0) return std::nullopt;
    auto host = numeric_host_of(here);
    // Skip link-local addresses, which need an interface name.
    if (host.find('%') != std::string::npos) return std::nullopt;
    return host;
}

bool is_of_this_machine(const std::string& numeric_host) {
    return is_loopback(numeric_host) || address_towards(numeric_host) == numeric_host;
}

}  // namespace anel
