// The address of a node, as host and port.
#pragma once

#include <string>

#include "common/endpoint.hpp"

namespace anel::client {

/// Reads "host:port" or "[v6]:port". The error says what is wrong and what is allowed.
[[nodiscard]] Result<Endpoint> parse_address(const std::string& text);

}  // namespace anel::client
