// Determines the address that a node advertises, and checks that it listens there. Also used by `anel doctor`.
#pragma once

#include <string>

#include "programs/shared/settings/settings.hpp"

namespace anel {

/// Returns the numeric address of a ledger server, preferably on another machine. The caller advertises the local
/// address that it would use to reach this server. All nodes connect to the same servers, so they can probably reach
/// that address too. Blocks on DNS lookups.
/// @return an empty string if there are no servers, or all are on loopback
[[nodiscard]] std::string landmark_of(const Settings& settings);

/// Fails with `bad_configuration` if a connection to the advertised address cannot reach the node. An address that does
/// not belong to this machine is accepted, because it may use port forwarding. The exception is a node that listens
/// only on loopback.
/// @param own_host  the numeric address of `advertise`
Result<void> check_advertise(const Settings& settings, const std::string& own_host);

/// Returns the host that local programs should connect to.
/// @param bind_host  see listening_hosts()
[[nodiscard]] std::string host_nearby(const std::string& bind_host);

}  // namespace anel
