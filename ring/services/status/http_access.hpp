// Decides who may see the status page and the metrics.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/http/message.hpp"
#include "ring/transport/guard/refusal_log.hpp"

namespace anel {

/// The endpoints that local requests may access without the token.
enum class LocalAccess { all, metrics };

/// The paths of the search view all start with this.
inline constexpr std::string_view search_path = "/search";

struct SearchAccess {
    std::string token{};       ///< opens all paths; empty if there is no search view
    bool is_required = false;  ///< neither the page's token nor a local request may use the search view
};

/// Returns nullopt if the request may proceed. Otherwise returns either an error response, or a redirect that moves the
/// token from the URL into a cookie.
[[nodiscard]] std::optional<HttpResponse> check_access(const HttpRequest& request, const std::string& token,
                                                       RefusalLog& refusals, LocalAccess local = LocalAccess::all,
                                                       const SearchAccess& search = {});

}  // namespace anel
