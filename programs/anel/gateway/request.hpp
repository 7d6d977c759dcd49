// Interprets a request's URL and headers.
#pragma once

#include "common/http/message.hpp"
#include "programs/anel/gateway/body.hpp"

namespace anel::command {

/// A bearer token, or the password of Basic authentication. Empty if the request has neither.
[[nodiscard]] std::string token_of(const HttpRequest& request);

/// Returns the body's format, or an error response if the request cannot post messages.
std::expected<BodyFormat, HttpResponse> body_format_of(const HttpRequest& request);

/// Whether the URL has `sequences=all`.
[[nodiscard]] bool wants_all_sequences(const HttpRequest& request);

}  // namespace anel::command
