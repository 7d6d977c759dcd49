// Finds out whether a node wants keys, after a handshake with it has failed.
//
// libzmq does not report that. The side that first sees the other's mechanism closes at once. Usually that is the node,
// before it has sent its own. But a node does send its mechanism to a peer that waits for it.
#pragma once

#include <optional>
#include <string>

#include "common/instant.hpp"

namespace anel::client {

/// Connects once more, and reads the beginning of ZeroMQ's greeting (RFC 23). It takes two round trips.
/// @param endpoint  as tcp_address() makes it
/// @return whether the port speaks CURVE; none: it does not greet as ZeroMQ does.
[[nodiscard]] std::optional<bool> greets_with_curve(const std::string& endpoint, Duration timeout);

}  // namespace anel::client
