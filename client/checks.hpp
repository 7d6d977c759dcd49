// The checks of what a program gives the library, as far as they need no node.
#pragma once

#include <string>

#include "client/options.hpp"
#include "common/endpoint.hpp"

namespace anel::client {

/// Reads "host:port" or "[v6]:port". The error says what is wrong and what is allowed.
[[nodiscard]] Result<Endpoint> parse_address(const std::string& text);
[[nodiscard]] Result<void> check(const Options& options);

/// An error of the library's inside, as the program gets it from a call that starts something.
[[nodiscard]] inline ClientError cannot_start(const Error& error) { return {Code::cannot_start, error.message()}; }

}  // namespace anel::client
