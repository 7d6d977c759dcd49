// NATS JetStream as an engine: all that the table in engine.cpp needs of this folder.
#pragma once

#include <string>
#include <vector>

#include "ring/replicated/engine.hpp"

namespace anel {

inline constexpr std::size_t nats_servers_least = 3;

/// An error in the setting `ledger`, or in the servers that it names.
[[nodiscard]] inline tl::unexpected<Error> wrong_ledger(const std::string& text) {
    return failure(ErrorCode::bad_configuration, "ledger (ANEL_LEDGER): " + text);
}

/// An ack of JetStream means "on the disks of a majority" only with the setting `sync_interval: always`. With others,
/// one power cut of all machines can remove the whole stream (seen with nats-server 2.15.1). And before version 2.14, a
/// replaced disk could take acked messages with it (seen with 2.10.27).
///
/// Only a server's monitoring page shows these two facts. Its port is assumed to be 4000 above the one for clients, as
/// in the usual 4222 and 8222. Servers that do not answer are skipped, as long as one does.
/// @return a warning that names those; empty: all have answered. `bad_configuration`: a server is too old, or does not
/// sync, or none tells, or there are too few for a majority to outlive one of them
[[nodiscard]] Result<std::string> check_nats_servers(const std::vector<std::string>& servers);

/// As open_engine().
[[nodiscard]] Result<Engine> open_nats(const EngineAddress& address, const std::optional<LogStart>& new_log,
                                       OutputFormat format);

}  // namespace anel
