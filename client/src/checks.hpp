// Validation of client options.
#pragma once

#include <string>
#include <utility>

#include "anel/options.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel::client {

/// Parses "host:port" or "[v6]:port". Fails with `bad_configuration` if the address is invalid.
Result<Endpoint> parse_address(const std::string& text);
/// Fails with `bad_configuration` if an option is invalid.
Result<void> check(const Options& options);

[[nodiscard]] inline std::unexpected<Error> bad_option(std::string cause, Hint hint = {}) {
    return failure(ErrorCode::bad_configuration, std::move(cause), std::move(hint));
}
/// Converts an internal error to the one that open() returns.
[[nodiscard]] inline ClientError cannot_start(const Error& error) { return {Code::cannot_start, error.message()}; }

}  // namespace anel::client
