#include "ring/services/replicated/nats/nats_pages.hpp"

#include <fmt/format.h>

#include <boost/asio/ssl.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <future>
#include <mutex>
#include <optional>
#include <set>

#include "common/try.hpp"
#include "ring/services/replicated/nats/nats_connection.hpp"

namespace anel {

class NatsPages::Http {
public:
    Http(std::string ca, const NatsConnection& connection) : ca_{std::move(ca)}, connection_{connection} {}

    /// Any thread may call.
    Result<ServerFacts> facts_of(const Endpoint& server) {
        constexpr int monitoring_port_above = 4000;
        const Endpoint at{server.host, static_cast<std::uint16_t>(server.port + monitoring_port_above)};
        const auto jsz = ANEL_TRY(get(at, "/jsz"));
        if (!has_jetstream(jsz)) return unknown(at, "JetStream does not run there yet");
        const auto facts = parse_server_facts(ANEL_TRY(get(at, "/varz")), jsz);
        if (!facts) return unknown(at, "this is not a page of nats-server");
        return *facts;
    }

private:
    using Answer = boost::beast::http::response<boost::beast::http::string_body>;

    static tl::unexpected<Error> unknown(const Endpoint& at, std::string_view why) {
        return failure(ErrorCode::unreachable, fmt::format("{}: {}", to_text(at), why));
    }

    /// The body of the page. A port with TLS answers 400 to a plain request, and writes a line to its log. So that is
    /// remembered.
    Result<std::string> get(const Endpoint& at, const char* path) {
        std::unique_lock lock{mutex_};
        bool with_tls = with_tls_.erase(to_text(at)) > 0;
        lock.unlock();
        auto answer = exchange(at, path, with_tls);
        if (!with_tls && answer && answer->result_int() == 400) {
            with_tls = true;
            answer = exchange(at, path, with_tls);
        }
        if (!answer) return tl::unexpected{answer.error()};
        lock.lock();
        if (with_tls) with_tls_.insert(to_text(at));
        if (answer->result_int() != 200) return unknown(at, fmt::format("status {}", answer->result_int()));
        return std::move(answer->body());
    }

    Result<Answer> exchange(const Endpoint& at, const char* path, bool with_tls) {
        namespace asio = boost::asio;
        asio::io_context io;
        boost::system::error_code error;
        const auto addresses = asio::ip::tcp::resolver{io}.resolve(at.host, std::to_string(at.port), error);
        // Only asynchronous operations of a stream have a time limit, so each one is started and then run to its end.
        const auto record_error = [&error](boost::system::error_code result, const auto&...) { error = result; };
        const auto finish = [&io] {
            io.run();
            io.restart();
        };
        const auto request = fmt::format("GET {} HTTP/1.1\r\nHost: {}\r\n\r\n", path, to_text(at));
        Answer answer;
        const auto talk = [&](auto& stream) {
            if (!error) asio::async_write(stream, asio::buffer(request), record_error);
            finish();
            boost::beast::flat_buffer buffer;
            if (!error) boost::beast::http::async_read(stream, buffer, answer, record_error);
            finish();
        };
        boost::beast::tcp_stream plain{io};
        plain.expires_after(std::chrono::seconds{2} + connection_.extra_time());
        if (!error) plain.async_connect(addresses, record_error);
        finish();
        if (with_tls && !error) {
            asio::ssl::stream<boost::beast::tcp_stream&> secure{plain, tls()};
            if (SSL_set1_host(secure.native_handle(), at.host.c_str()) != 1) return unknown(at, "not a valid name");
            secure.async_handshake(asio::ssl::stream_base::client, record_error);
            finish();
            if (const auto verdict = SSL_get_verify_result(secure.native_handle()); verdict != X509_V_OK) {
                return unknown(at, X509_verify_cert_error_string(verdict));
            }
            talk(secure);
        } else {
            talk(plain);
        }
        if (error) return unknown(at, error.message());
        return answer;
    }

    /// Made when it is first needed, because reading the system's authorities takes time and memory.
    boost::asio::ssl::context& tls() {
        const std::lock_guard lock{mutex_};
        if (tls_) return *tls_;
        tls_.emplace(boost::asio::ssl::context::tls_client);
        boost::system::error_code ignored;  // a certificate is then not accepted, and that is reported
        tls_->set_verify_mode(boost::asio::ssl::verify_peer, ignored);
        tls_->set_default_verify_paths(ignored);
        if (!ca_.empty()) tls_->load_verify_file(ca_, ignored);
        return *tls_;
    }

    const std::string ca_;
    const NatsConnection& connection_;
    std::mutex mutex_;  ///< guards all that follows
    std::set<std::string> with_tls_;
    std::optional<boost::asio::ssl::context> tls_;
};

NatsPages::NatsPages(std::string ca, const NatsConnection& connection)
    : http_{std::make_unique<Http>(std::move(ca), connection)} {}
NatsPages::~NatsPages() = default;

std::vector<Result<ServerFacts>> NatsPages::ask(const std::vector<Endpoint>& servers) {
    std::vector<std::future<Result<ServerFacts>>> asked;
    for (const auto& server : servers) {
        // If no thread can be started, the server is asked on this one.
        asked.push_back(std::async([this, &server] { return http_->facts_of(server); }));
    }
    std::vector<Result<ServerFacts>> answers;
    for (auto& one : asked) {
        try {
            answers.push_back(one.get());
        } catch (const boost::system::system_error& error) {  // for example, no descriptor is left
            answers.emplace_back(failure(ErrorCode::unreachable, error.what()));
        }
    }
    return answers;
}

}  // namespace anel
