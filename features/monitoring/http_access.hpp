// Decides who may see the status page and the metrics.
#pragma once

#include <functional>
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
    std::string token{};  ///< opens all paths, and shows message text
    bool has_view = false;
    /// Whether neither the page's token nor a local request may use the view. Called on the HTTP server's thread.
    std::function<bool()> needs_token{};
};

enum class MessageText { hidden, shown };

/// The one rule for message text: a visitor of the page sees it only with the right to search.
[[nodiscard]] MessageText message_text_for(const HttpRequest& request, const SearchAccess& search);

/// Returns nullopt if the request may proceed. Otherwise returns either an error response, or a redirect that moves the
/// token from the URL into a cookie.
[[nodiscard]] std::optional<HttpResponse> check_access(const HttpRequest& request, const std::string& token,
                                                       RefusalLog& refusals, LocalAccess local = LocalAccess::all,
                                                       const SearchAccess& search = {});

}  // namespace anel
