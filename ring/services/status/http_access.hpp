// Decides who may see the status page and the metrics.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ring/services/http/message.hpp"
#include "ring/transport/guard/refusal_log.hpp"

namespace anel {

/// The endpoints that local requests may access without the token.
enum class LocalAccess { all, metrics };

/// Returns nullopt if the request may proceed. Otherwise returns either an error response, or a redirect that moves the
/// token from the URL into a cookie.
[[nodiscard]] std::optional<HttpResponse> check_access(const HttpRequest& request, const std::string& token,
                                                       RefusalLog& refusals, LocalAccess local = LocalAccess::all);

}  // namespace anel
