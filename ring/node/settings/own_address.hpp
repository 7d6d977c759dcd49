// Which address a node announces, and whether it listens there. `anel doctor` asks the same questions.
#pragma once

#include <string>

#include "ring/node/settings/settings.hpp"

namespace anel {

/// The numeric address of a server of the ledger, on another machine if there is one. The other nodes are where the
/// servers are, so they probably reach this node at the address from which it reaches that server. Blocks while names
/// are looked up. @return empty: there is no such server, or all are on loopback
[[nodiscard]] std::string landmark_of(const Settings& settings);

/// `bad_configuration` if a connection to the announced address cannot reach the node. An address that is not this
/// machine's may be forwarded, so it is accepted unless the node listens on loopback.
/// @param own_host  the numeric address of `advertise`
[[nodiscard]] Result<void> check_advertise(const Settings& settings, const std::string& own_host);

/// Where a program on this machine reaches a port. @param bind_host  as listening_hosts takes it
[[nodiscard]] std::string host_nearby(const std::string& bind_host);

}  // namespace anel
