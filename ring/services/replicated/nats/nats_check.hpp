// Whether servers of NATS keep what Anel promises, and give a node what it needs. A node asks at its start and while it
// runs, and the doctor asks the same.
//
// An ack of JetStream means "on the disks of a majority" only with the setting `sync_interval: always`. With others,
// one power cut of all machines can remove the whole stream (seen with nats-server 2.15.1). And before version 2.14, a
// replaced disk could take acked messages with it (seen with 2.10.27).
#pragma once

#include <optional>
#include <string>

#include "ring/services/replicated/nats/nats_connection.hpp"
#include "ring/services/replicated/nats/nats_pages.hpp"

namespace anel {

/// What the monitoring pages say about the servers that matter. Each text is a line for people; empty: no such case.
struct ServersVerdict {
    std::optional<Error> unsafe;  ///< a server is too old, or does not sync, or there are too few
    std::string unknown;          ///< these servers do not say
    bool none_says = false;
    std::string no_space;  ///< for a stream that is still to be made
};

/// Judges the servers that have the copies of the stream, whether or not the address names them.
/// @param stream  none: it is still to be made, and the servers of the address are judged
[[nodiscard]] ServersVerdict judge_servers(NatsPages& pages, const EngineAddress& address,
                                           const std::optional<StreamFacts>& stream);

/// A warning if the stream's own settings can lose rounds that a node still needs. It is no reason to refuse a start.
[[nodiscard]] std::optional<Error> judge_stream(const EngineAddress& address, const StreamFacts& stream);

/// `bad_configuration`: a server of the address is not host:port.
[[nodiscard]] Result<void> check_hosts(const EngineAddress& address);

/// Checks that there is a connection, that it has the permissions of a node, and that its messages may be large enough.
/// The errors are those of NatsConnection::wait_until_tried().
[[nodiscard]] Result<void> check_connection(NatsConnection& connection, const EngineAddress& address);

/// The ledger's stream, as its leader sees it; none: the servers say that there is none. `unreachable`: nobody knows.
[[nodiscard]] Result<std::optional<StreamFacts>> ask_for_stream(NatsConnection& connection,
                                                                const EngineAddress& address);

}  // namespace anel
