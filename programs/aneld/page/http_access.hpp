// Decides who may see the status page, the metrics and the text of messages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/http/message.hpp"
#include "ring/transport/guard/refusal_log.hpp"

namespace anel {

/// The endpoints that local requests may access without the token.
enum class LocalAccess { all, metrics };

/// The paths of the search view all start with this.
inline constexpr std::string_view search_path = "/search";
inline constexpr std::string_view search_results_path = "/search/results";

struct SearchAccess {
    std::string token{};  ///< opens all paths, and shows message text
    bool has_view = false;
};

enum class MessageText { hidden, shown };

/// The one rule for message text: a request sees it only with the search token in its `Authorization` header. A cookie
/// never counts, because browsers send cookies to all ports of a host.
[[nodiscard]] MessageText message_text_for(const HttpRequest& request, const SearchAccess& search);

/// Returns nullopt if the request may proceed. Otherwise returns either an error response, or the redirect for a link
/// with a token. The redirect stores the page's token in a cookie, and leaves a search token to page/token.js.
[[nodiscard]] std::optional<HttpResponse> check_access(const HttpRequest& request, const std::string& token,
                                                       RefusalLog& refusals, LocalAccess local = LocalAccess::all,
                                                       const SearchAccess& search = {});

/// Answers `/proof?CHALLENGE`, with which a page that fails over finds out whether this port has its search token. The
/// proof covers the port, and is given only to this machine, so another server cannot obtain one for itself by passing
/// the challenge on.
/// @param hosts  the addresses that the port listens on
[[nodiscard]] HttpResponse prove_token(const HttpRequest& request, const SearchAccess& search,
                                       const std::vector<std::string>& hosts, std::uint16_t port);

}  // namespace anel
