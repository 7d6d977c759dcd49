// What the URL and the headers of a request ask of the gateway.
#pragma once

#include "ring/services/http/message.hpp"
#include "ring/tools/gateway/body.hpp"

namespace anel::command {

/// A bearer token, or the password of Basic authentication. Empty if the request has neither.
[[nodiscard]] std::string token_of(const HttpRequest& request);

/// @return how to read the body, or the refusal for a request that cannot post messages
[[nodiscard]] tl::expected<BodyFormat, HttpAnswer> body_format_of(const HttpRequest& request);

/// Whether the URL has `sequences=all`.
[[nodiscard]] bool wants_all_sequences(const HttpRequest& request);

}  // namespace anel::command
