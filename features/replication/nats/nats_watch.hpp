// Polls the servers every few seconds while a node runs. A server may restart with different settings, replicas may
// move, or the stream may be deleted.
#pragma once

#include <memory>
#include <stop_token>

#include "features/replication/nats/nats_check.hpp"

namespace anel {

/// Runs until it is stopped, and reports problems through the connection's warnings.
void watch_servers(const std::stop_token& stop, const std::shared_ptr<NatsConnection>& connection,
                   const EngineAddress& address);

}  // namespace anel
