// The HTTP server for a node's status page. It checks access, and runs on its own threads.
#pragma once

#include <thread>

#include "common/http/server.hpp"
#include "common/os/worker.hpp"
#include "programs/aneld/page/http_access.hpp"
#include "programs/aneld/page/search_view.hpp"

namespace anel {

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
