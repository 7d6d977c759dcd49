// Diagnoses a failed handshake by checking whether the node requires keys.
//
// libzmq does not report this. When the security mechanisms differ, the node usually closes the connection before
// announcing its own mechanism. We therefore open a plain TCP connection and read the node's mechanism without sending
// ours.
#pragma once

#include <optional>
#include <string>

#include "common/instant.hpp"

namespace anel::client {

/// Opens a new connection and reads the ZeroMQ greeting (RFC 23). This takes two round trips.
/// @param endpoint  an address from tcp_address()
/// @return whether the port uses CURVE, or nullopt if no valid greeting was received
[[nodiscard]] std::optional<bool> greets_with_curve(const std::string& endpoint, Duration timeout);

}  // namespace anel::client
