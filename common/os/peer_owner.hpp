// Asks the kernel which user is at the other end of a TCP connection within this machine.
#pragma once

#include <sys/types.h>

#include <optional>

#include "common/base/result.hpp"

namespace anel {

/// Returns the user who created the peer's socket, or nullopt if the peer has closed it or is not in our network
/// namespace. Fails with `io_failed` if the kernel cannot be asked; see sock_diag(7).
Result<std::optional<uid_t>> peer_owner(int connection);

}  // namespace anel
