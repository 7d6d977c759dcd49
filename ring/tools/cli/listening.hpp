// Checks whether a program can listen on a port of this machine.
#pragma once

#include <cstdint>
#include <string>

namespace anel::command {

/// Returns the error from binding the port, or an empty string if it is free.
/// @param host  as in a node's settings: a numeric address, "localhost", or "*"
[[nodiscard]] std::string listening_problem(const std::string& host, std::uint16_t port);

}  // namespace anel::command
