// A generic, single-threaded HTTP/1.1 server.
//
// Two rules keep slow clients from starving others. At the connection limit, the server closes the connection that has
// waited longest for its peer, but never one whose request is being handled. An upload (a body larger than
// `small_body_bytes`) waits until memory is reserved for all of it. The reservation is revoked only if the upload
// stalls while another upload is waiting.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <variant>

#include "common/base/result.hpp"
#include "common/http/message.hpp"

namespace anel {

/// Bodies up to this size are read without reserving memory.
inline constexpr std::size_t small_body_bytes = 65'536;

/// A complete request awaiting a response. Call answer() exactly once, on the server's thread.
class HttpExchange {
public:
    virtual ~HttpExchange() = default;
    virtual void answer(const HttpResponse& answer) = 0;
};

using HttpHandler = std::function<void(std::string body, std::shared_ptr<HttpExchange>)>;
struct HttpRoute {
    std::variant<HttpResponse, HttpHandler> action;  ///< an immediate response, or a handler for the body
    std::string user{};                              ///< identifies the sender to the callbacks in HttpOptions
};
/// Called for each request before its body is read.
using HttpRouter = std::function<HttpRoute(const HttpRequest&)>;

struct HttpOptions {
    /// The connection limit. When it is reached, a new connection normally evicts an idle one. If more than 80% of the
    /// connections are waiting for a handler, new connections stay in the listen backlog instead.
    std::size_t connections_max = 0;
    /// The timeout for each step: receiving the headers, receiving 128 KiB of the body, or sending the response.
    std::chrono::seconds timeout{};
    std::size_t body_bytes_max = 0;     ///< larger request bodies get a 413
    std::size_t uploads_bytes_max = 0;  ///< the total memory that concurrent uploads may reserve
    /// Uploads stay queued while this callback returns false. It must be set if `body_bytes_max` exceeds
    /// `small_body_bytes`.
    std::function<bool()> accepts_upload{};
    std::vector<int> sockets{};  ///< existing listening sockets to use instead of binding to the hosts and port
    bool keep_alive = false;
    std::string_view headers{};  ///< added to every response; each line ends with CRLF
    /// PEM files for TLS, or empty for plain HTTP. They are reloaded for each connection, so they can be replaced at
    /// runtime.
    std::string certificate_file{};
    std::string private_key_file{};
    /// Called once for each new connection, with its descriptor. Returns why the peer is not trusted, or an empty string.
    std::function<std::string(int connection)> check_peer{};
    /// Called before each response is sent, with the peer's numeric address.
    std::function<void(const std::string& address, const std::string& user, const HttpResponse&)> on_answer{};
    std::function<void(const std::string& address, const std::string& why)> on_failed_handshake{};
};

class HttpServer {
public:
    /// Fails with `address_in_use`, or with `bad_configuration` if an address or the certificate is unusable.
    /// @param hosts  the addresses to listen on, numeric or `*`
    static Result<std::unique_ptr<HttpServer>> listen(const std::vector<std::string>& hosts, std::uint16_t port,
                                                      HttpOptions options, HttpRouter router);
    /// Every HttpExchange must be destroyed first.
    virtual ~HttpServer() = default;

    /// Serves on the calling thread, until stop() is called or drain() finishes.
    virtual void run() = 0;
    /// post() runs the task on the server's thread. Both post() and stop() are thread-safe.
    virtual void post(std::function<void()> task) = 0;
    virtual void stop() = 0;

    virtual void post_after(std::chrono::milliseconds delay, std::function<void()> task) = 0;
    /// Stops accepting connections, and gives open ones a short time to complete a request. run() returns once all
    /// complete requests have been answered.
    virtual void drain() = 0;
    [[nodiscard]] virtual std::size_t connections() const = 0;
};

}  // namespace anel
