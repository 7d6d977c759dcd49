// Decides who may see the status page and the metrics (decision 0024).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "ring/services/status/http_server.hpp"

namespace anel {

struct HttpRequest {
    std::string address;  ///< of the peer, numeric
    std::string_view path;
    std::string_view query;  ///< what follows the `?`
    /// The value of the first header with this name, in any case. None: there is no such header.
    std::function<std::optional<std::string_view>(const char* name)> header;
};

/// The answer to a request that is not let in: a refusal, or a redirect that turns the token of a link into a cookie.
/// None: it is let in.
[[nodiscard]] std::optional<HttpAnswer> check_access(const HttpRequest& request, const std::string& token,
                                                     RefusalLog& refusals, LocalAccess local = LocalAccess::all);

}  // namespace anel
