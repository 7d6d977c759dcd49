// The HTTP server for a node's status page. It checks access, and runs on its own threads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "common/http/message.hpp"
#include "common/http/server.hpp"
#include "common/os/worker.hpp"
#include "programs/aneld/page/search_view.hpp"
#include "ring/transport/guard/refusal_log.hpp"

namespace anel {

// Decides who may see the status page, the metrics and the text of messages.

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

/// Accepts GET and HEAD only.
class PageServer {
public:
    using Handler = std::function<HttpResponse(std::string_view path, MessageText text)>;
    /// Fails like HttpServer::listen().
    /// @param hosts  the addresses to listen on, numeric or `*`.
    /// @param token  the access token that remote clients need for all paths except `/healthz` and `/readyz`. Clients
    ///     send it as a bearer token or a cookie. Opening a link with `?token=` sets the cookie.
    /// @param handler  called on a worker thread, for one request at a time.
    /// @param refusals  must outlive the server.
    /// @param search  answers `/search/results`; null if there is no search view.
    static Result<std::unique_ptr<PageServer>> start(const std::vector<std::string>& hosts, std::uint16_t port,
                                                     std::string token, RefusalLog& refusals, Handler handler,
                                                     LocalAccess local = LocalAccess::all, SearchAccess access = {},
                                                     std::unique_ptr<SearchView> search = nullptr);
    /// Waits for the handler if it is running.
    ~PageServer() {
        if (server_) server_->stop();
    }

private:
    [[nodiscard]] HttpHandler queue_for_handler(std::string path, MessageText text);
    [[nodiscard]] HttpHandler pass_to_search(const HttpRequest& request);

    std::unique_ptr<HttpServer> server_;
    std::unique_ptr<SearchView> search_;  ///< destroyed after `serving_`, which calls it, and before `server_`
    Handler handler_;
    Worker worker_{"anel-page"};  ///< runs the handler, which may block
    std::jthread serving_;        ///< performs all network I/O
};

}  // namespace anel
