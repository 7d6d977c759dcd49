// Polls the servers every second while a node runs. A server may restart with different settings, replicas may move,
// or the stream may be deleted.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <thread>

#include "store/replication/nats/append_gate.hpp"
#include "store/replication/nats/nats_check.hpp"

namespace anel {

/// Starts a thread that reports problems through the connection's warnings, and opens and closes the gate.
/// @param known  what the servers have said so far, by name
[[nodiscard]] std::jthread watch_servers(std::shared_ptr<NatsConnection> connection, EngineAddress address,
                                         std::map<std::string, ServerFacts> known, std::shared_ptr<AppendGate> gate);

}  // namespace anel
