#include "ring/transport/route.hpp"

#include <netdb.h>
#include <sys/socket.h>

#include "common/descriptor.hpp"
#include "common/os/address.hpp"

namespace anel {

std::optional<std::string> address_towards(const std::string& numeric_host) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_DGRAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* there = nullptr;
    if (getaddrinfo(numeric_host.c_str(), "9", &hints, &there) != 0) return std::nullopt;
    // Connecting a UDP socket selects a route without sending anything.
    const Descriptor trial{::socket(there->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
    const bool has_route = ::connect(trial.get(), there->ai_addr, there->ai_addrlen) == 0;
    freeaddrinfo(there);
    sockaddr_storage storage{};
    auto* here = reinterpret_cast<sockaddr*>(&storage);
    socklen_t length = sizeof storage;
    if (!has_route || ::getsockname(trial.get(), here, &length) != 0) return std::nullopt;
    auto host = numeric_host_of(here);
    // Skip link-local addresses, which need an interface name.
    if (host.find('%') != std::string::npos) return std::nullopt;
    return host;
}

bool is_of_this_machine(const std::string& numeric_host) {
    return is_loopback(numeric_host) || address_towards(numeric_host) == numeric_host;
}

}  // namespace anel
