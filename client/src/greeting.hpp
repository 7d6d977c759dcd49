// Diagnoses a failed handshake by checking whether the node requires keys.
//
// libzmq does not report this. When the security mechanisms differ, the node usually closes the connection before
// announcing its own mechanism. We therefore open a plain TCP connection and read the node's mechanism without sending
// ours.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "common/base/descriptor.hpp"
#include "common/base/instant.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel::client {

/// Reads the ZeroMQ greeting (RFC 23) on a new connection, without ever blocking.
class GreetingProbe {
public:
    /// @param endpoint  its host must be numeric
    GreetingProbe(const Endpoint& endpoint, Instant deadline);

    /// Becomes readable when poll() can make progress.
    [[nodiscard]] int descriptor() const { return socket_.get(); }
    /// Returns true once the probe has finished, failed or passed its deadline.
    [[nodiscard]] bool poll(Instant now);
    /// Returns whether the port uses CURVE, or nullopt if no valid greeting was received.
    [[nodiscard]] std::optional<bool> uses_curve() const;

private:
    Descriptor socket_;
    Instant deadline_;
    std::array<char, 64> greeting_{};
    std::size_t received_ = 0;
};

}  // namespace anel::client
