#include "common/http/client.hpp"
#include "common/os/address.hpp"

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <format>
#include <mutex>

#include "common/base/try.hpp"
#include "common/http/stream.hpp"

namespace anel::web {
namespace {

std::unexpected<Error> unreachable(std::string why) { return failure(ErrorCode::unreachable, std::move(why)); }

/// Performs one request. Only asynchronous operations support timeouts, so each step is started and then awaited.
class Fetch {
public:
    explicit Fetch(asio::ssl::context* tls) : stream_{Socket{io_.get_executor()}, tls} {}

    Result<HttpResponse> get(const Endpoint& server, std::string_view path, std::chrono::microseconds timeout) {
        const auto addresses =
            asio::ip::basic_resolver<tcp, Executor>{io_}.resolve(server.host, std::to_string(server.port), error_);
        deadline_ = std::chrono::steady_clock::now() + timeout;
        for (const auto& address : addresses) {
            stream_.socket().close(error_);
            stream_.socket().async_connect(address.endpoint(), [this](error_code error) { error_ = error; });
            if (await() || error_ == asio::error::timed_out) break;
        }
        if (error_) return unreachable(error_.message());
        if (stream_.tls() != nullptr) ANEL_TRY(shake_hands(server.host));
        request_ = std::format("GET {} HTTP/1.1\r\nHost: {}\r\n\r\n", path, to_text(server));
        stream_.write(request_, record_);
        if (!await()) return unreachable(error_.message());
        return read_answer();
    }

private:
    /// @return whether the operation has succeeded
    bool await() {
        io_.restart();
        io_.run_until(deadline_);
        if (!io_.stopped()) error_ = asio::error::timed_out;
        return !error_;
    }

    Result<void> shake_hands(const std::string& host) {
        if (SSL_set1_host(stream_.tls(), host.c_str()) != 1) return unreachable("not a valid name");
        // A server may choose its certificate by this name, which must not be an address (RFC 6066, section 3).
        if (auto name = host; !is_numeric_host(name))
            SSL_ctrl(stream_.tls(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
        stream_.handshake(asio::ssl::stream_base::client, record_);
        const bool has_succeeded = await();
        const auto verdict = SSL_get_verify_result(stream_.tls());
        if (verdict != X509_V_OK) return unreachable(X509_verify_cert_error_string(verdict));
        if (!has_succeeded) return unreachable(error_.message());
        return {};
    }

    Result<HttpResponse> read_answer() {
        namespace http = boost::beast::http;
        constexpr std::size_t unparsed_bytes_max = 65'536;
        http::response_parser<http::string_body> parser;
        parser.eager(true);
        std::string input;
        while (!parser.is_done()) {
            stream_.read_some(received_, record_);
            if (await()) {
                input.append(received_.data(), bytes_);
                input.erase(0, parser.put(asio::buffer(input), error_));
            } else if (error_ == asio::error::eof && parser.got_some()) {
                parser.put_eof(error_);
            }
            if (error_ && (error_ != http::error::need_more || input.size() > unparsed_bytes_max))
                return unreachable(error_.message());
        }
        return HttpResponse{.status = static_cast<int>(parser.get().result_int()),
                            .body = std::move(parser.get().body())};
    }

    asio::io_context io_;
    std::string request_;
    std::array<char, 16'384> received_{};
    Stream stream_;
    std::chrono::steady_clock::time_point deadline_;
    error_code error_;       ///< the result of the last operation
    std::size_t bytes_ = 0;  ///< bytes transferred by the last operation
    const Stream::Done record_ = [this](error_code error, std::size_t bytes) {
        error_ = error;
        bytes_ = bytes;
    };
};

}  // namespace
}  // namespace anel::web

namespace anel {

class HttpClient::Authorities {
public:
    explicit Authorities(std::string ca) : ca_{std::move(ca)} {}

    /// Created lazily, because loading the system's CA certificates takes time and memory.
    boost::asio::ssl::context& context() {
        const std::lock_guard lock{mutex_};
        if (context_) return *context_;
        context_.emplace(boost::asio::ssl::context::tls_client);
        web::error_code ignored;  // a failure here is reported later as a rejected certificate
        context_->set_verify_mode(boost::asio::ssl::verify_peer, ignored);
        context_->set_default_verify_paths(ignored);
        if (!ca_.empty()) context_->load_verify_file(ca_, ignored);
        return *context_;
    }

private:
    const std::string ca_;
    std::mutex mutex_;
    std::optional<boost::asio::ssl::context> context_;
};

HttpClient::HttpClient(std::string ca) : authorities_{std::make_unique<Authorities>(std::move(ca))} {}
HttpClient::~HttpClient() = default;

Result<HttpResponse> HttpClient::get(HttpScheme scheme, const Endpoint& server, std::string_view path,
                                     std::chrono::microseconds timeout) try {
    return web::Fetch{scheme == HttpScheme::https ? &authorities_->context() : nullptr}.get(server, path, timeout);
} catch (const boost::system::system_error& error) {  // for example, out of descriptors
    return web::unreachable(error.what());
}

std::optional<std::string> read_greeting(const Endpoint& server, std::string_view greeting, std::string_view reply,
                                         std::chrono::microseconds timeout) {
    constexpr std::streamsize line_bytes_max = 64 * 1024;
    boost::asio::ip::tcp::iostream stream;
    stream.expires_after(timeout);
    stream.connect(server.host, std::to_string(server.port));
    std::string received(greeting.size(), ' ');
    if (!stream.read(received.data(), std::ssize(received)) || received != greeting) return std::nullopt;
    received.resize(line_bytes_max);
    stream.getline(received.data(),
                   line_bytes_max);  // also because closing with unread data would reset the connection
    stream << reply << std::flush;
    return received.c_str();
}

}  // namespace anel
