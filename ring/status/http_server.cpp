#include "ring/status/http_server.hpp"

#include <fmt/format.h>
#include <httplib.h>
#include <netinet/in.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <thread>

#include "ring/status/endless_requests.hpp"
#include "ring/transport/address.hpp"

namespace anel {
namespace {

constexpr std::chrono::seconds io_timeout{2};  ///< how long a client may take to send a request or to read the answer
constexpr std::size_t threads_for_answers = 8;
constexpr std::size_t waiting_max = 32;       ///< accepted connections that wait for a thread
constexpr std::size_t body_bytes_max = 1024;  ///< of a request; no request needs a body
constexpr int retry_after_s = 5;
constexpr const char* cookie = "anel_token";

/// The page consists of one document, one script and one style sheet, all from this node. The browser must load nothing
/// else.
constexpr const char* content_security_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// httplib would set SO_REUSEPORT. Then two nodes could have the same port, and each would get half of the requests.
void set_options(int descriptor) {
    const int on = 1;
    // A client that connects and sends nothing never gets as far as a thread.
    setsockopt(descriptor, IPPROTO_TCP, TCP_DEFER_ACCEPT, &on, sizeof on);
    const int off = 0;
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    // A socket that listens on all addresses accepts IPv4, too. The call fails for an IPv4 socket, which does not
    // matter.
    setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
}

/// Whether a program or browser on this machine asks on its own behalf. If not, it may be a proxy that asks for
/// others, or a foreign page whose host name resolves to this machine.
bool is_from_here(const httplib::Request& request) {
    for (const auto* passed_on : {"Forwarded", "X-Forwarded-For", "Via"}) {
        if (request.has_header(passed_on)) return false;
    }
    const bool mapped = request.remote_addr.starts_with("::ffff:");  // IPv4 at a socket that accepts both
    if (!is_loopback(request.remote_addr.substr(mapped ? 7 : 0))) return false;
    const auto asked = request.get_header_value("Host");
    const bool ipv6 = asked.starts_with('[');
    const auto name = asked.substr(ipv6 ? 1 : 0, ipv6 ? asked.find(']') - 1 : asked.find(':'));
    return asked.empty() || name == "localhost" || is_numeric_host(name);
}

/// Browsers say when a request comes from a page of another site. Such a page may link here, but can fetch nothing.
bool is_for_another_site(const httplib::Request& request) {
    const auto site = request.get_header_value("Sec-Fetch-Site");
    return (site == "cross-site" || site == "same-site") && request.get_header_value("Sec-Fetch-Mode") != "navigate";
}

/// Compares in constant time.
bool same_token(std::string_view left, std::string_view right) {
    if (left.size() != right.size()) return false;
    unsigned differ = 0;
    for (std::size_t at = 0; at < left.size(); ++at) differ |= static_cast<unsigned>(left[at] ^ right[at]);
    return differ == 0;
}

/// The threads that answer requests. An endless request cannot keep one of them.
class WorkerPool final : public httplib::TaskQueue {
public:
    WorkerPool(std::size_t threads, EndlessRequests& endless) : threads_{threads}, endless_{endless}, pool_{threads} {}
    auto enqueue(std::function<void()> serve)
        -> decltype(std::declval<httplib::TaskQueue&>().enqueue(std::function<void()>{})) override {
        endless_.accepted();
        endless_.end(++connections_ > threads_);
        // Meanwhile nothing is accepted. Further connections wait in the kernel, where they need no descriptor.
        while (connections_ > threads_ + waiting_max) {
            std::this_thread::sleep_for(std::chrono::milliseconds{1});
            endless_.end(true);
        }
        return pool_.enqueue([this, serve = std::move(serve)] {
            serve();
            --connections_;
        });
    }
    void on_idle() override {
        if (connections_ > 0) endless_.end(connections_ > threads_);
    }
    void shutdown() override { pool_.shutdown(); }

private:
    std::size_t threads_;
    EndlessRequests& endless_;
    std::atomic<std::size_t> connections_{0};  ///< being served, or waiting for a thread
    httplib::ThreadPool pool_;
};

void say(httplib::Response& response, int status, const std::string& text) {
    response.status = status;
    response.set_content(text + "\n", "text/plain; charset=utf-8");
}

class Server final : public HttpServer {
public:
    Server(std::uint16_t port, std::string token, PictureStream& pictures, Handler handler)
        : endless_{port}, token_{std::move(token)}, pictures_{pictures}, handler_{std::move(handler)} {}
    ~Server() override {
        pictures_.close();
        for (const auto& listener : listeners_) {
            listener->server.stop();
            if (listener->thread.joinable()) listener->thread.join();
        }
    }

    /// @return 0, or errno.
    int listen(const std::string& host, std::uint16_t port) {
        auto& listener = *listeners_.emplace_back(std::make_unique<Listener>());
        auto& server = listener.server;
        set_up(server);
        server.set_socket_options([&listener](int descriptor) {
            listener.descriptor = descriptor;
            set_options(descriptor);
        });
        errno = 0;
        bool bound = server.bind_to_port(host == "*" ? "::" : host, port);
        // The machine may have no IPv6.
        if (!bound && host == "*" && errno != EADDRINUSE) bound = server.bind_to_port("0.0.0.0", port);
        if (!bound) return errno != 0 ? errno : EADDRNOTAVAIL;
        // httplib lets 5 connections wait. The kernel would ignore a health check that comes after a burst, and its
        // sender would try again only a second later.
        if (::listen(listener.descriptor, SOMAXCONN) != 0) return errno;
        listener.thread = std::thread{[&server] { server.listen_after_bind(); }};
        // Wait until it runs, because stop() has no effect before.
        while (!server.is_running()) std::this_thread::yield();
        return 0;
    }

private:
    /// One address to listen on. httplib needs a server for each.
    struct Listener {
        httplib::Server server;
        int descriptor = -1;  ///< of the socket that listens
        std::thread thread;
    };

    void set_up(httplib::Server& server) {
        server.set_tcp_nodelay(true);
        // One request for each connection: an open connection occupies a thread even while it is silent.
        server.set_keep_alive_max_count(1);
        server.set_keep_alive_timeout(io_timeout.count());
        server.set_read_timeout(io_timeout);
        server.set_write_timeout(io_timeout);
        server.set_payload_max_length(body_bytes_max);
        server.set_idle_interval(std::chrono::seconds{1});
        server.new_task_queue = [this] {
            return new WorkerPool{threads_for_answers + pictures_.viewers_max(), endless_};
        };
        server.set_pre_routing_handler([this](const httplib::Request& request, httplib::Response& response) {
            answer(request, response);
            return httplib::Server::HandlerResponse::Handled;
        });
    }

    void answer(const httplib::Request& request, httplib::Response& response) {
        response.set_header("Cache-Control", "no-store");
        response.set_header("X-Content-Type-Options", "nosniff");
        response.set_header("Referrer-Policy", "no-referrer");
        response.set_header("Content-Security-Policy", content_security_policy);
        if (request.method != "GET" && request.method != "HEAD") {
            response.set_header("Allow", "GET, HEAD");
            say(response, 405, "GET only");
        } else if (request.ranges.size() > 1) {
            response.status = 416;  // each would get a copy of the text
        } else if (!lets_in(request, response)) {
            return;
        } else if (request.path == "/events" && request.method == "GET") {
            show(response);
        } else {
            const auto reply = handler_(request.path);
            response.status = reply.status;
            response.set_content(reply.body, reply.content_type.c_str());
        }
    }

    /// @return false: the response is complete, and says how to get in.
    bool lets_in(const httplib::Request& request, httplib::Response& response) {
        if (request.path == "/healthz" || request.path == "/readyz") return true;
        if (is_for_another_site(request)) {
            say(response, 403, "requests from pages of other sites are refused");
            return false;
        }
        if (same_token(request.get_param_value("token"), token_)) {
            // From now on the browser has the token itself, and the address bar does not show it.
            response.set_header("Set-Cookie", fmt::format("{}={}; Path=/; HttpOnly; SameSite=Lax", cookie, token_));
            response.set_redirect(request.path, 303);
            return false;
        }
        const bool knows_token = same_token(request.get_header_value("Authorization"), "Bearer " + token_) ||
                                 has_cookie(request.get_header_value("Cookie"));
        if (knows_token || is_from_here(request)) return true;
        response.set_header("WWW-Authenticate", "Bearer");
        say(response, 401, "a token is needed: anel status --page prints a link that has it");
        return false;
    }

    /// @param cookies  for example `theme=dark; anel_token=4f1c...`
    [[nodiscard]] bool has_cookie(std::string_view cookies) const {
        while (!cookies.empty()) {
            const auto one = cookies.substr(0, cookies.find("; "));
            if (same_token(one, fmt::format("{}={}", cookie, token_))) return true;
            cookies.remove_prefix(std::min(cookies.size(), one.size() + 2));
        }
        return false;
    }

    void show(httplib::Response& response) {
        const auto viewer = pictures_.join();
        if (!viewer) {
            response.set_header("Retry-After", std::to_string(retry_after_s));
            say(response, 503,
                fmt::format("{} browsers show the page of this node already, which is the limit: close one, or "
                            "open the page of another node",
                            pictures_.viewers_max()));
            return;
        }
        response.set_chunked_content_provider("text/event-stream", [viewer](std::size_t, httplib::DataSink& sink) {
            const auto text = viewer->next();
            if (!text) sink.done();
            return text ? sink.write(text->data(), text->size()) : true;
        });
    }

    EndlessRequests endless_;
    std::string token_;
    PictureStream& pictures_;
    Handler handler_;
    std::vector<std::unique_ptr<Listener>> listeners_;
};

}  // namespace

Result<std::unique_ptr<HttpServer>> HttpServer::start(const std::vector<std::string>& hosts, std::uint16_t port,
                                                      std::string token, PictureStream& pictures, Handler handler) {
    auto server = std::make_unique<Server>(port, std::move(token), pictures, std::move(handler));
    for (const auto& host : hosts) {
        if (const int error = server->listen(host, port); error != 0) {
            const auto code = error == EADDRINUSE ? ErrorCode::address_in_use : ErrorCode::bad_configuration;
            return failure(code, fmt::format("http://{}:{}: {}", host, port, std::strerror(error)));
        }
    }
    return server;
}

}  // namespace anel
