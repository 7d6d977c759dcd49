// How a node reaches one server of NATS and says who it is: TLS, certificates, passwords, JWTs and nkeys.
#pragma once

#include <chrono>
#include <string>

#include "common/result.hpp"
#include "ring/services/replicated/engine_address.hpp"
#include "ring/services/replicated/nats/nats_handles.hpp"

namespace anel {

/// Reads the files that the address names. `bad_configuration`: one cannot be used.
[[nodiscard]] Result<NatsOptions> nats_options_for(const EngineAddress& address);

/// Connects once. @param server  one of EngineAddress::servers
/// @param timeout  of the login. The connection ends if the server is later silent for twice as long
/// @return null: it does not answer. `unreachable`: it refuses this node, or this node its certificate
[[nodiscard]] Result<NatsHandle> log_in(natsOptions* options, const std::string& server,
                                        std::chrono::milliseconds timeout);

}  // namespace anel
