// Decides who may see the status page and the metrics (decision 0024).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ring/services/http/message.hpp"
#include "ring/transport/guard/refusal_log.hpp"

namespace anel {

/// What a request from this machine gets without the token.
enum class LocalAccess { all, metrics };

/// The answer to a request that is not let in: a refusal, or a redirect that turns the token of a link into a cookie.
/// None: it is let in.
[[nodiscard]] std::optional<HttpAnswer> check_access(const HttpRequest& request, const std::string& token,
                                                     RefusalLog& refusals, LocalAccess local = LocalAccess::all);

}  // namespace anel
