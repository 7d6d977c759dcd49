#include "common/http/server.hpp"

#include <netinet/tcp.h>

#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>

#include <format>

#include "common/base/try.hpp"
#include "common/http/connection.hpp"
#include "common/http/server_certificate.hpp"

namespace anel::web {
namespace {

constexpr std::chrono::milliseconds accept_pause{2};  ///< the retry delay when out of connections or descriptors

class Server final : public HttpServer {
public:
    Server(HttpOptions options, HttpRouter router, std::optional<ServerCertificate> certificate)
        : certificate_{std::move(certificate)}, connections_{io_, std::move(options), std::move(router)} {}

    [[nodiscard]] error_code listen_at(const std::string& host, std::uint16_t port) try {
        const tcp::endpoint at{asio::ip::make_address(host), port};
        Acceptor acceptor{io_.get_executor(), at.protocol()};
        acceptor.set_option(Acceptor::reuse_address{true});
        if (at.protocol() == tcp::v6()) acceptor.set_option(asio::ip::v6_only{false});
        acceptor.bind(at);
        acceptor.listen();
        serve(std::move(acceptor));
        return {};
    } catch (const boost::system::system_error& error) {
        return error.code();
    }

    /// Passing tcp::v6() also works for an IPv4 socket, because Asio only stores the value.
    void take_over(int socket) { serve(Acceptor{io_.get_executor(), tcp::v6(), socket}); }

    void run() override {
        // Keep the event loop running while idle, because a request may be waiting for another thread to post a task.
        const auto keep_running = asio::make_work_guard(io_);
        // A connection that was accepted just before drain() may still be in the queue of handlers.
        while ((connections_.is_drained() ? io_.poll_one() : io_.run_one()) > 0) {
        }
    }
    void post(std::function<void()> task) override { asio::post(io_, std::move(task)); }
    void stop() override { io_.stop(); }

    void post_after(std::chrono::milliseconds delay, std::function<void()> task) override {
        const auto timer = std::make_shared<asio::steady_timer>(io_, delay);
        timer->async_wait([timer, task = std::move(task)](error_code) { task(); });
    }
    void drain() override {
        error_code ignored;
        for (auto& acceptor : acceptors_) acceptor.close(ignored);
        connections_.drain();
    }
    [[nodiscard]] std::size_t connections() const override { return connections_.count(); }

private:
    using Acceptor = asio::basic_socket_acceptor<tcp, Executor>;

    void serve(Acceptor acceptor) {
        // With TCP_DEFER_ACCEPT, a connection stays in the kernel until the client sends data.
        const int on = 1;
        for (const int name : {TCP_DEFER_ACCEPT, TCP_NODELAY}) {
            setsockopt(acceptor.native_handle(), IPPROTO_TCP, name, &on, sizeof on);
        }
        accept(acceptors_.emplace_back(std::move(acceptor)));
    }
    void accept(Acceptor& acceptor) {
        if (!acceptor.is_open()) return;
        acceptor.async_wait(Acceptor::wait_read, [this, &acceptor](error_code) { accept_if_room(acceptor); });
    }
    /// Call this only when a client is waiting to be accepted. An earlier check of the connection limit could be out of
    /// date, because an idle connection can no longer be evicted once its request arrives.
    void accept_if_room(Acceptor& acceptor) {
        if (!acceptor.is_open()) return;
        if (!connections_.can_add()) return accept_later(acceptor);
        acceptor.async_accept([this, &acceptor](error_code error, Socket socket) {
            if (error) return accept_later(acceptor);
            connections_.add(std::move(socket), certificate_ ? &certificate_->current() : nullptr);
            accept(acceptor);
        });
    }
    void accept_later(Acceptor& acceptor) {
        post_after(accept_pause, [this, &acceptor] { accept(acceptor); });
    }

    asio::io_context io_;  ///< must outlive all sockets
    std::optional<ServerCertificate> certificate_;
    std::list<Acceptor> acceptors_;
    Connections connections_;
};

}  // namespace
}  // namespace anel::web

namespace anel {

Result<std::unique_ptr<HttpServer>> HttpServer::listen(const std::vector<std::string>& hosts, std::uint16_t port,
                                                       HttpOptions options, HttpRouter router) {
    std::optional<web::ServerCertificate> certificate;
    if (!options.certificate_file.empty())
        certificate.emplace(ANEL_TRY(web::ServerCertificate::load(options.certificate_file, options.private_key_file)));
    const auto sockets = options.sockets;
    auto server = std::make_unique<web::Server>(std::move(options), std::move(router), std::move(certificate));
    for (const int socket : sockets) server->take_over(socket);
    if (!sockets.empty()) return server;
    for (const auto& host : hosts) {
        auto error = server->listen_at(host == "*" ? "::" : host, port);
        // The machine may have no IPv6.
        if (error && host == "*" && error != boost::asio::error::address_in_use)
            error = server->listen_at("0.0.0.0", port);
        if (!error) continue;
        return failure(
            error == boost::asio::error::address_in_use ? ErrorCode::address_in_use : ErrorCode::bad_configuration,
            std::format("http://{}:{}: {}", host, port, error.message()));
    }
    return server;
}

}  // namespace anel
