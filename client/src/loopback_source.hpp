// A ring without keys serves only connections that come from 127.0.0.1 or ::1. But the kernel gives a connection to
// one of this machine's other addresses that same address as its source, unless we choose one.
#pragma once

#include <string>

#include "common/protocol/endpoint.hpp"

namespace anel::client {

/// Returns the ZeroMQ address for connecting to a numeric host. It names loopback as the source if the host is this
/// machine, for example "tcp://127.0.0.1:0;192.0.2.1:5001". May block for 0.1 s.
[[nodiscard]] std::string address_with_source(const Endpoint& node);

}  // namespace anel::client
