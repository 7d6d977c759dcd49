// An HTTP/1.1 server that runs on one thread, and knows nothing of what it serves.
//
// When connections run out, the server cuts the one that has waited longest for its peer. An upload (a body above
// `small_body_bytes`) waits until memory is reserved for all of it, and loses that memory only if it stalls while another
// one waits. So slow clients cannot starve the others. A request that is being handled is never cut.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <variant>

#include "common/result.hpp"
#include "ring/services/http/message.hpp"

namespace anel {

/// This much of a body is read without a reservation.
inline constexpr std::size_t small_body_bytes = 65'536;

/// A complete request that waits for its answer. Call either answer() or hang_up(), once, on the server's thread.
class HttpExchange {
public:
    virtual ~HttpExchange() = default;
    virtual void answer(const HttpAnswer& answer) = 0;
    /// Closes the connection without an answer.
    virtual void hang_up() = 0;
    /// Whether the peer has closed the connection. It may have closed only its sending side, and still read an answer.
    [[nodiscard]] virtual bool is_abandoned() const = 0;
};

using HttpHandler = std::function<void(std::string body, std::shared_ptr<HttpExchange>)>;
struct HttpRoute {
    std::variant<HttpAnswer, HttpHandler> action;  ///< the answer, or the function that gets the body
    std::string user{};                            ///< who sent the request, for the callbacks of HttpOptions
};
/// Gets each request before its body is read.
using HttpRouter = std::function<HttpRoute(const HttpRequest&)>;

struct HttpOptions {
    /// Further connections wait in the kernel if more than four fifths of these have a request that is being handled.
    std::size_t connections_max = 0;
    /// How long a peer may take for each step: to send its next headers, to send 128 KiB of the body, to read the answer.
    std::chrono::seconds timeout{};
    std::size_t body_bytes_max = 0;     ///< of one request; a larger one gets 413
    std::size_t uploads_bytes_max = 0;  ///< reserved for all uploads together
    /// An upload waits while this returns false. Needed if `body_bytes_max` allows uploads.
    std::function<bool(const std::string& user)> accepts_upload{};
    std::vector<int> sockets{};  ///< listening TCP sockets to take over; they replace the hosts and the port
    bool keep_alive = false;
    std::string_view headers{};  ///< of every answer; each ends with CR LF
    /// PEM files for TLS; empty: plain HTTP. They are read again for each connection, so they can be replaced.
    std::string certificate_file{};
    std::string private_key_file{};
    /// Gets every answer before it is sent, with the numeric address of the peer.
    std::function<void(const std::string& address, const std::string& user, const HttpAnswer&)> on_answer{};
    std::function<void(const std::string& address, const std::string& why)> on_failed_handshake{};
};

class HttpServer {
public:
    /// @param hosts  the addresses to listen on, numeric or `*`
    /// @return `address_in_use`, or `bad_configuration` for another address or a certificate that cannot be used
    [[nodiscard]] static Result<std::unique_ptr<HttpServer>> listen(const std::vector<std::string>& hosts,
                                                                    std::uint16_t port, HttpOptions options,
                                                                    HttpRouter router);
    /// Every HttpExchange must be gone by now.
    virtual ~HttpServer() = default;

    /// Serves on the calling thread, until stop() was called or drain() has finished.
    virtual void run() = 0;
    /// These two may be called on any thread. The task runs on the server's.
    virtual void post(std::function<void()> task) = 0;
    virtual void stop() = 0;

    virtual void post_after(std::chrono::milliseconds delay, std::function<void()> task) = 0;
    /// Accepts no more connections, gives the open ones a moment to complete a request, and lets run() return when all
    /// complete requests have their answers.
    virtual void drain() = 0;
    [[nodiscard]] virtual std::size_t connections() const = 0;
};

}  // namespace anel
