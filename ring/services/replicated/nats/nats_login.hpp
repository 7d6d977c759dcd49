// Connects and authenticates to one NATS server, using TLS, certificates, passwords, JWTs or nkeys.
#pragma once

#include <chrono>
#include <string>

#include "common/result.hpp"
#include "ring/services/replicated/engine_address.hpp"
#include "ring/services/replicated/nats/nats_handles.hpp"

namespace anel {

/// Loads the files referenced by the address. Fails with `bad_configuration` if any is unusable.
[[nodiscard]] Result<NatsOptions> nats_options_for(const EngineAddress& address);

/// Makes one connection attempt. Returns null if the server does not respond. Fails with `unreachable` if the server
/// rejects this node or its certificate is invalid.
/// @param server  one of EngineAddress::servers
/// @param timeout  the login timeout. The connection is later closed if a write blocks for twice this long
[[nodiscard]] Result<NatsHandle> log_in(natsOptions* options, const std::string& server,
                                        std::chrono::milliseconds timeout);

}  // namespace anel
