// The checks of a program's arguments that need no node.
#pragma once

#include <string>

#include "anel/options.hpp"
#include "common/endpoint.hpp"

namespace anel::client {

/// Reads "host:port" or "[v6]:port". The error says what is wrong and what is allowed.
[[nodiscard]] Result<Endpoint> parse_address(const std::string& text);
[[nodiscard]] Result<void> check(const Options& options);

/// Converts an internal error to the one that start() and open() return.
[[nodiscard]] inline ClientError cannot_start(const Error& error) { return {Code::cannot_start, error.message()}; }

}  // namespace anel::client
