// Opens a plain TCP connection on the loopback interface, without ZeroMQ.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>

namespace anel::testing {

/// Connects the socket to this port on 127.0.0.1. @return whether the connection was accepted
inline bool connects(int socket, std::uint16_t port) {
    const sockaddr_in to{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    return connect(socket, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0;
}

}  // namespace anel::testing
