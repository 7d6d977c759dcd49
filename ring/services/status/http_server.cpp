#include "ring/services/status/http_server.hpp"

#include <fmt/format.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <list>
#include <thread>

#include "common/lines.hpp"
#include "ring/services/status/http_access.hpp"
#include "ring/transport/address.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using asio::ip::tcp;
using boost::system::error_code;

constexpr std::chrono::seconds io_timeout{2};  ///< how long a client may take to send a request or to read the answer
constexpr std::uint32_t request_bytes_max = 32'768;  ///< with all headers
/// Further connections wait in the kernel, where they need no descriptor.
constexpr std::size_t connections_max = 48;
/// How many of them may still be sending their requests. One more, and the oldest is cut.
constexpr std::size_t unfinished_max = 24;
constexpr std::chrono::milliseconds accept_pause{2};  ///< at `connections_max`, or while no descriptor is free

/// The page consists of one document, one script and one style sheet, all from this node. The browser must load nothing
/// else.
constexpr std::string_view headers_of_all_answers =
    "Connection: close\r\n"
    "Cache-Control: no-store\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self' "
    "http://127.0.0.1:* http://localhost:*; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n";

/// Serves one request. It is closed when no operation holds it any more.
struct HttpConnection {
    explicit HttpConnection(tcp::socket socket) : stream{std::move(socket)} {}
    [[nodiscard]] std::string address() {
        return std::string{without_ipv4_mapping(peer_address(stream.socket().native_handle()))};
    }
    beast::tcp_stream stream;
    std::string received;
    http::request_parser<http::empty_body> parser;
    bool unfinished = true;  ///< its request is still being read
    std::string unsent;
};
using Shared = std::shared_ptr<HttpConnection>;

std::string_view view_of(beast::string_view text) { return {text.data(), text.size()}; }

/// The answer as it goes over the wire.
std::string wire_text(const HttpAnswer& answer, const HttpConnection& to) {
    auto text = fmt::format("HTTP/1.1 {} {}\r\n{}Content-Type: {}\r\n", answer.status,
                            view_of(http::obsolete_reason(static_cast<http::status>(answer.status))),
                            headers_of_all_answers, answer.content_type);
    for (const auto& [name, value] : answer.headers) text += fmt::format("{}: {}\r\n", name, value);
    text += fmt::format("Content-Length: {}\r\n", answer.body.size());
    return text + "\r\n" + (to.parser.get().method() == http::verb::head ? "" : answer.body);
}

/// Parses what was received. @return what is wrong with it, or nothing
std::string parse(HttpConnection& connection) try {
    error_code error;
    connection.parser.header_limit(request_bytes_max);
    connection.parser.put(asio::buffer(connection.received), error);
    return error ? error.message() : "";
} catch (const std::exception& error) {
    return error.what();
}

HttpRequest request_of(HttpConnection& connection) {
    const auto& request = connection.parser.get();
    auto query = view_of(request.target());
    const auto path = take_until('?', query);
    return {connection.address(), path, query, [&request](const char* name) {
                const auto found = request.find(name);
                return found == request.end() ? std::nullopt : std::optional{view_of(found->value())};
            }};
}

/// One thread does all input and output, and never blocks. The handler may wait, so it runs on another one, `worker_`.
class Server final : public HttpServer {
public:
    Server(std::string token, LocalAccess local, RefusalLog& refusals, Handler handler)
        : token_{std::move(token)}, local_{local}, refusals_{refusals}, handler_{std::move(handler)} {}
    ~Server() override {
        io_.stop();
        if (thread_.joinable()) thread_.join();
        worker_.stop();
        worker_.join();
    }

    [[nodiscard]] error_code listen(const std::string& host, std::uint16_t port) try {
        const tcp::endpoint at{asio::ip::make_address(host), port};
        tcp::acceptor acceptor{io_, at.protocol()};
        acceptor.set_option(tcp::acceptor::reuse_address{true});
        if (at.protocol() == tcp::v6()) acceptor.set_option(asio::ip::v6_only{false});
        // A client that connects and sends nothing waits in the kernel.
        const int on = 1;
        for (const int name : {TCP_DEFER_ACCEPT, TCP_NODELAY}) {
            setsockopt(acceptor.native_handle(), IPPROTO_TCP, name, &on, sizeof on);
        }
        acceptor.bind(at);
        acceptor.listen();
        accept(listeners_.emplace_back(Listener{std::move(acceptor), asio::steady_timer{io_}}));
        return {};
    } catch (const boost::system::system_error& error) {
        return error.code();
    }

    void run() {
        thread_ = std::thread{[this] { io_.run(); }};
    }

private:
    struct Listener {
        tcp::acceptor acceptor;
        asio::steady_timer pause;
    };

    void accept(Listener& listener) {
        std::erase_if(connections_, [](const auto& one) { return one.expired(); });
        if (connections_.size() >= connections_max) return accept_later(listener);
        listener.acceptor.async_accept([this, &listener](error_code error, tcp::socket socket) {
            if (error) return accept_later(listener);
            const auto connection = std::make_shared<HttpConnection>(std::move(socket));
            connections_.push_back(connection);
            cut_unfinished();
            read(connection);
            accept(listener);
        });
    }
    void accept_later(Listener& listener) {
        listener.pause.expires_after(accept_pause);
        listener.pause.async_wait([this, &listener](error_code) { accept(listener); });
    }

    /// Keeps requests that never end from crowding out a health check.
    void cut_unfinished() {
        std::size_t newer = 0;
        for (auto one = connections_.rbegin(); one != connections_.rend(); ++one) {
            const auto connection = one->lock();
            if (connection && connection->unfinished && ++newer > unfinished_max) connection->stream.close();
        }
    }

    /// The parser sees nothing before the request is whole, so one buffer bounds all that a request can take.
    void read(const Shared& connection) {
        const auto done = [this, connection](error_code error, std::size_t) {
            connection->unfinished = false;
            if (!error) return answer(connection);
            if (error != asio::error::not_found) return;
            refuse_malformed(connection,
                             plain_answer(431, fmt::format("a request may have {} bytes", request_bytes_max)));
        };
        connection->stream.expires_after(io_timeout);
        asio::async_read_until(connection->stream, asio::dynamic_buffer(connection->received, request_bytes_max),
                               "\r\n\r\n", done);
    }

    void answer(const Shared& connection) {
        if (const auto wrong = parse(*connection); !wrong.empty()) {
            return refuse_malformed(connection, plain_answer(400, "this is not an HTTP request: " + wrong));
        }
        const auto method = connection->parser.get().method();
        if (method != http::verb::get && method != http::verb::head) {
            return refuse_malformed(connection, plain_answer(405, "GET only", {{"Allow", "GET, HEAD"}}));
        }
        const auto request = request_of(*connection);
        if (const auto refusal = check_access(request, token_, refusals_, local_)) return reply(connection, *refusal);
        asio::post(worker_, [this, connection, path = request.path] { reply(connection, handle(path)); });
    }

    void refuse_malformed(const Shared& connection, const HttpAnswer& answer) {
        refusals_.add(&RefusalCounters::http_malformed, connection->address(),
                      "the status page takes only GET and HEAD of plain HTTP");
        reply(connection, answer);
    }

    /// A page that cannot be made is no reason to end the node.
    HttpAnswer handle(std::string_view path) {
        try {
            return handler_(path);
        } catch (const std::exception& error) {
            return plain_answer(500, error.what());
        }
    }

    /// Called on any thread.
    void reply(const Shared& connection, const HttpAnswer& answer) {
        connection->unsent = wire_text(answer, *connection);
        asio::post(io_, [connection] {
            connection->stream.expires_after(io_timeout);
            asio::async_write(connection->stream, asio::buffer(connection->unsent),
                              [connection](error_code, std::size_t) {});
        });
    }

    std::string token_;
    LocalAccess local_;
    RefusalLog& refusals_;
    Handler handler_;
    asio::io_context io_;  ///< before all that holds a socket
    std::list<Listener> listeners_;
    std::vector<std::weak_ptr<HttpConnection>> connections_;  ///< the oldest first
    asio::thread_pool worker_{1};
    std::thread thread_;
};

}  // namespace

Result<std::unique_ptr<HttpServer>> HttpServer::start(const std::vector<std::string>& hosts, std::uint16_t port,
                                                      std::string token, RefusalLog& refusals, Handler handler,
                                                      LocalAccess local) {
    auto server = std::make_unique<Server>(std::move(token), local, refusals, std::move(handler));
    for (const auto& host : hosts) {
        auto error = server->listen(host == "*" ? "::" : host, port);
        // The machine may have no IPv6.
        if (error && host == "*" && error != asio::error::address_in_use) error = server->listen("0.0.0.0", port);
        if (!error) continue;
        return failure(error == asio::error::address_in_use ? ErrorCode::address_in_use : ErrorCode::bad_configuration,
                       fmt::format("http://{}:{}: {}", host, port, error.message()));
    }
    server->run();
    return server;
}

}  // namespace anel
