// How a node reaches one server of NATS and says who it is: TLS, certificates, passwords, JWTs and nkeys.
#pragma once

#include <string>

#include "common/result.hpp"
#include "ring/replicated/engine_address.hpp"
#include "ring/replicated/nats/nats_handles.hpp"

namespace anel {

/// Reads the files that the address names. `bad_configuration`: one cannot be used.
[[nodiscard]] Result<NatsOptions> nats_options_for(const EngineAddress& address);

/// Connects once, which takes about a second at most. @param server  one of EngineAddress::servers
/// @return null: it does not answer. `unreachable`: it refuses this node, or this node its certificate
[[nodiscard]] Result<NatsHandle> log_in(natsOptions* options, const std::string& server);

}  // namespace anel
