// A TCP connection, with or without TLS. All its operations take the same type of handler, so that Asio's templates are
// instantiated only once.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/string_type.hpp>
#include <functional>
#include <optional>
#include <span>

namespace anel::web {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using Executor = asio::io_context::executor_type;
using Socket = asio::basic_stream_socket<tcp, Executor>;

inline std::string_view view_of(boost::beast::string_view text) { return {text.data(), text.size()}; }

class Stream {
public:
    using Done = std::function<void(error_code, std::size_t bytes)>;

    /// @param tls  null for a plain connection
    Stream(Socket socket, asio::ssl::context* tls) : socket_{std::move(socket)} {
        if (tls != nullptr) tls_.emplace(socket_, *tls);
    }
    [[nodiscard]] Socket& socket() { return socket_; }
    /// Null for a plain connection.
    [[nodiscard]] SSL* tls() { return tls_ ? tls_->native_handle() : nullptr; }

    /// A plain connection has no handshake, and calls `done` immediately.
    void handshake(asio::ssl::stream_base::handshake_type role, Done done) {
        if (!tls_) return done({}, 0);
        tls_->async_handshake(role, [done = std::move(done)](error_code error) { done(error, 0); });
    }
    void read_some(std::span<char> into, Done done) {
        if (tls_) tls_->async_read_some(asio::buffer(into.data(), into.size()), std::move(done));
        else socket_.async_read_some(asio::buffer(into.data(), into.size()), std::move(done));
    }
    void write(const std::string& text, Done done) {
        if (tls_) asio::async_write(*tls_, asio::buffer(text), std::move(done));
        else asio::async_write(socket_, asio::buffer(text), std::move(done));
    }

private:
    Socket socket_;
    std::optional<asio::ssl::stream<Socket&>> tls_;
};

}  // namespace anel::web
