// A socket that listens on a free port of the loopback interface.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>

#include "common/base/assert.hpp"
#include "common/base/descriptor.hpp"

namespace anel::testing {

/// Returns the port.
inline std::uint16_t listen_on_loopback(const Descriptor& listener) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* any = reinterpret_cast<sockaddr*>(&address);
    ANEL_ASSERT(bind(listener.get(), any, size) == 0 && listen(listener.get(), 8) == 0);
    ANEL_ASSERT(getsockname(listener.get(), any, &size) == 0);
    return ntohs(address.sin_port);
}

}  // namespace anel::testing
