// The HTTP server of a node. It knows nothing of what it serves.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/result.hpp"
#include "ring/transport/guard/refusal_log.hpp"

namespace anel {

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpAnswer {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body{};
    HttpHeaders headers{};  ///< beside those that every answer has
};

/// An answer of one line.
[[nodiscard]] inline HttpAnswer plain_answer(int status, std::string_view line, HttpHeaders headers = {}) {
    return {.status = status, .body = std::string{line} + "\n", .headers = std::move(headers)};
}

/// What a request from this machine gets without the token.
enum class LocalAccess { all, metrics };

/// Accepts GET and HEAD only.
class HttpServer {
public:
    using Handler = std::function<HttpAnswer(std::string_view path)>;
    /// @param hosts  the addresses to listen on, numeric or `*`.
    /// @param token  Requests from other machines must have it, except those for `/healthz` and `/readyz`. It comes as
    /// a bearer token or as a cookie. A link with `?token=` sets the cookie.
    /// @param handler  answers one request at a time, on a thread of the server. All others wait meanwhile.
    /// @param refusals  must outlive the server.
    [[nodiscard]] static Result<std::unique_ptr<HttpServer>> start(const std::vector<std::string>& hosts,
                                                                   std::uint16_t port, std::string token,
                                                                   RefusalLog& refusals, Handler handler,
                                                                   LocalAccess local = LocalAccess::all);
    virtual ~HttpServer() = default;  ///< waits for the handler if it is running
    HttpServer(const HttpServer&) = delete;
    HttpServer& operator=(const HttpServer&) = delete;

protected:
    HttpServer() = default;
};

}  // namespace anel
