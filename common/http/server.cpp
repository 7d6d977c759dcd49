#include "common/http/server.hpp"

#include <netinet/tcp.h>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <array>
#include <format>
#include <forward_list>
#include <list>
#include <map>

#include "common/base/try.hpp"
#include "common/http/reloaded_file.hpp"
#include "common/http/stream.hpp"
#include "common/os/address.hpp"
#include "common/os/log.hpp"
#include "common/text/lines.hpp"

namespace anel::web {
namespace {

// The TLS certificate of a server, which may be renewed while the server runs.

class ServerCertificate {
public:
    /// Loads the two PEM files, which may be the same file. Fails with `bad_configuration`.
    static Result<ServerCertificate> load(const std::string& chain_file, const std::string& key_file);

    /// Returns the context for a new connection. If the files have become unusable, logs a warning and keeps the last
    /// good pair, because a renewal does not replace both files atomically.
    [[nodiscard]] asio::ssl::context& current();

private:
    ServerCertificate(const std::string& chain_file, const std::string& key_file)
        : chain_{chain_file}, key_{key_file} {}
    Result<void> reload();

    ReloadedFile chain_;
    ReloadedFile key_;
    std::unique_ptr<asio::ssl::context> context_;
};

Result<ServerCertificate> ServerCertificate::load(const std::string& chain_file, const std::string& key_file) {
    ServerCertificate certificate{chain_file, key_file};
    ANEL_TRY(certificate.reload());
    return certificate;
}

asio::ssl::context& ServerCertificate::current() {
    if (const auto loaded = reload(); !loaded)
        log_warning("{}; the previous certificate stays in use", loaded.error().message());
    return *context_;
}

Result<void> ServerCertificate::reload() {
    const bool has_new_chain = chain_.reload();
    if (!key_.reload() && !has_new_chain) return {};
    const auto chain = ANEL_TRY(chain_.text());
    const auto key = ANEL_TRY(key_.text());

    auto context = std::make_unique<asio::ssl::context>(asio::ssl::context::tls_server);
    SSL_CTX_set_min_proto_version(context->native_handle(), TLS1_2_VERSION);
    // Without this, OpenSSL would ask for the password of an encrypted key on the terminal.
    SSL_CTX_set_default_passwd_cb(context->native_handle(), [](char*, int, int, void*) { return 0; });
    error_code error;
    context->use_certificate_chain(asio::buffer(chain), error);
    if (error) return failure(ErrorCode::bad_configuration, chain_.path() + " has no usable certificate in PEM format");
    context->use_private_key(asio::buffer(key), asio::ssl::context::pem, error);
    if (error || SSL_CTX_check_private_key(context->native_handle()) != 1) {
        return failure(ErrorCode::bad_configuration,
                       key_.path() + " is not the unencrypted PEM key of the certificate in " + chain_.path());
    }
    if (std::exchange(context_, std::move(context))) log_info("loaded the new certificate in {}", chain_.path());
    return {};
}

// Manages an HTTP server's connections: reading requests, writing responses, and evicting connections at the limit.

class Connections {
public:
    Connections(asio::io_context& io, HttpOptions options, HttpRouter router);

    /// Whether add() may be called: there is room, or a connection that can be evicted.
    [[nodiscard]] bool can_add() const;
    void add(Socket socket, asio::ssl::context* tls);
    [[nodiscard]] std::size_t count() const { return waiting_.size() + handled_.size(); }

    /// Shortens the timeout, and closes each connection after its next response.
    void drain();
    [[nodiscard]] bool is_drained() const;

private:
    class Connection;
    using List = std::list<std::shared_ptr<Connection>>;

    void cut_one();
    void watch_deadlines();
    void admit_uploads();

    HttpOptions options_;
    HttpRouter router_;
    asio::steady_timer timer_;
    bool is_timer_set_ = false;
    asio::steady_timer upload_timer_;  ///< active while uploads are queued
    bool is_draining_ = false;
    List waiting_;                    ///< connections waiting for their peers, oldest first
    List handled_;                    ///< connections waiting for a handler's response
    std::size_t reserved_bytes_ = 0;  ///< the total for all uploads
};

namespace http = boost::beast::http;
using Clock = std::chrono::steady_clock;

/// The size limit for request headers. It also limits how much unparsed input a connection buffers.
constexpr std::uint32_t header_bytes_max = 32'768;
/// An upload is considered stalled if it transfers fewer than this many bytes within `upload_step_timeout`. This
/// corresponds to half of the documented minimum upload rate.
constexpr std::size_t upload_step_bytes = 131'072;
constexpr std::chrono::seconds upload_step_timeout{4};
/// The shorter timeout that applies to peers during shutdown.
constexpr std::chrono::seconds drain_timeout{2};

class Connections::Connection final : public HttpExchange, public std::enable_shared_from_this<Connection> {
public:
    enum class Phase {
        headers,    ///< waiting for the next request, or for the rest of its headers
        body,       ///< reading the body of a request that the router has accepted
        queued,     ///< the rest of the body is not read until memory is reserved for it
        handled,    ///< the handler is running
        answering,  ///< writing the response
        /// The final response was sent. Discards input until the peer closes. Closing a socket with unread input resets
        /// the connection, and the peer could then lose the response.
        lingering,
        closed,
    };

    Connection(Connections& all, Socket socket, asio::ssl::context* tls)
        : all_{all},
          address_{without_ipv4_mapping(peer_address(socket.native_handle()))},
          refusal_{all.options_.check_peer ? all.options_.check_peer(socket.native_handle()) : ""},
          stream_{std::move(socket), tls} {}

    void start() {
        place_ = all_.waiting_.insert(all_.waiting_.end(), shared_from_this());
        enter(Phase::headers);
        stream_.handshake(asio::ssl::stream_base::server, [self = shared_from_this()](error_code error, std::size_t) {
            if (error) self->fail_handshake(error);
            else self->advance();
        });
    }

    void answer(const HttpResponse& answer) override {
        if (phase_ == Phase::closed) return;
        if (all_.options_.on_answer) all_.options_.on_answer(address_, std::exchange(user_, {}), answer);
        auto body_bytes = answer.body.size();
        if (const auto rest = answer.rest) {
            while (const auto bytes = rest().size()) body_bytes += bytes;
        }
        keep_alive_ = keep_alive_ && !all_.is_draining_;
        auto text =
            std::format("HTTP/1.1 {} {}\r\nConnection: {}\r\n{}Content-Type: {}\r\nContent-Length: {}\r\n",
                        answer.status, view_of(http::obsolete_reason(static_cast<http::status>(answer.status))),
                        keep_alive_ ? "keep-alive" : "close", all_.options_.headers, answer.content_type, body_bytes);
        for (const auto& [name, value] : answer.headers) text += std::format("{}: {}\r\n", name, value);
        text += "\r\n";
        if (!is_head_) {
            text += answer.body;
            rest_ = answer.rest;
        }
        enter(Phase::answering);
        write(text);
    }

    /// Closes the connection without a response.
    void hang_up() {
        if (phase_ == Phase::closed) return;
        const auto self = shared_from_this();  // the list may hold the last reference
        enter(Phase::closed);
        error_code ignored;
        stream_.socket().close(ignored);
    }

    /// Responds to a request that was not fully read, and then closes the connection.
    void refuse(const HttpResponse& why) {
        keep_alive_ = false;
        answer(why);
    }

    void time_out() {
        if (!is_in_body()) hang_up();
        else if (all_.is_draining_) refuse(retry_later("the server is shutting down"));
        else if (phase_ == Phase::queued) refuse(retry_later("too many large bodies are arriving at once"));
        else refuse(retry_later("the body is arriving too slowly"));
    }

    /// The memory that a queued upload needs. A chunked upload does not declare its size.
    [[nodiscard]] std::size_t upload_bytes() const {
        return parser_->content_length().value_or(all_.options_.body_bytes_max);
    }
    void admit_upload() {
        reserved_bytes_ = upload_bytes();
        all_.reserved_bytes_ += reserved_bytes_;
        // If a read is still pending, our input buffer never filled up, so being queued did not slow the client down.
        // In that case, keep the original deadline instead of restarting the timeout.
        const auto due = std::max(step_due_, Clock::now() + std::chrono::milliseconds{100});
        enter(Phase::body);
        if (is_reading_) step_due_ = due;
        asio::post(stream_.socket().get_executor(), [self = shared_from_this()] { self->advance(); });
    }
    /// An upload with unread input does not count as stalled, because the delay is the server's fault.
    [[nodiscard]] bool is_stalled_upload() {
        error_code ignored;
        return reserved_bytes_ > 0 && Clock::now() > step_due_ && stream_.socket().available(ignored) == 0;
    }
    [[nodiscard]] bool is_moving_upload() { return reserved_bytes_ > 0 && !is_stalled_upload(); }

    [[nodiscard]] std::size_t reserved_bytes() const { return reserved_bytes_; }
    [[nodiscard]] Phase phase() const { return phase_; }
    [[nodiscard]] bool is_in_body() const { return phase_ == Phase::body || phase_ == Phase::queued; }
    [[nodiscard]] Clock::time_point deadline() const { return since_ + all_.options_.timeout; }
    [[nodiscard]] const std::string& user() const { return user_; }

private:
    /// Health checks connect and close without sending data, which does not count as a failed handshake.
    void fail_handshake(error_code error) {
        if (all_.options_.on_failed_handshake && BIO_number_read(SSL_get_rbio(stream_.tls())) > 0)
            all_.options_.on_failed_handshake(address_, error.message());
        hang_up();
    }

    /// Moves the connection to the end of the list for this phase, and starts its timeout.
    void enter(Phase phase) {
        const auto list_of = [&](Phase one) -> List& { return one == Phase::handled ? all_.handled_ : all_.waiting_; };
        auto& list = list_of(std::exchange(phase_, phase));
        if (!is_in_body()) {
            all_.reserved_bytes_ -= std::exchange(reserved_bytes_, 0);
            header_bytes_ = upload_steps_ = 0;
            parser_.reset();
            handler_ = {};
        }
        if (phase == Phase::closed) {
            list.erase(place_);
            return;
        }
        list_of(phase).splice(list_of(phase).end(), list, place_);
        since_ = Clock::now();
        step_due_ = since_ + upload_step_timeout;
        all_.watch_deadlines();
    }
    [[nodiscard]] bool is_in_request() const { return phase_ == Phase::headers || phase_ == Phase::body; }

    // --- reading ---------------------------------------------------------------------------------

    /// Processes the buffered input, and then reads more.
    void advance() {
        try {
            while (is_in_request() && !input_.empty() && parse_some()) {
            }
        } catch (const std::exception&) {  // Beast throws if a field is too long, and a body may not fit into memory
            return hang_up();
        }
        if (phase_ == Phase::lingering) input_.clear();
        if (has_input_ended_ && (is_in_request() || phase_ == Phase::lingering)) hang_up();
        if (has_input_ended_ || is_reading_ || phase_ == Phase::closed || input_.size() > header_bytes_max) return;
        is_reading_ = true;
        stream_.read_some(received_, [self = shared_from_this()](error_code error, std::size_t bytes) {
            self->is_reading_ = false;
            self->has_input_ended_ = error.failed();
            self->input_.append(self->received_.data(), bytes);
            self->advance();
        });
    }

    /// Returns whether the parser can make more progress with the remaining input.
    bool parse_some() {
        if (!parser_) {
            parser_.emplace();
            parser_->header_limit(header_bytes_max);
            // Disable Beast's body size limit. take_headers() and take_body() check the size after routing.
            parser_->body_limit(UINT64_MAX);
            is_head_ = false;
        }
        error_code error;
        const auto used = parser_->put(asio::buffer(input_), error);
        input_.erase(0, used);
        if (phase_ == Phase::headers) header_bytes_ += used;
        const bool needs_more = error == http::error::need_more;
        if (error == http::error::header_limit || header_bytes_ > header_bytes_max ||
            (needs_more && input_.size() > header_bytes_max)) {
            refuse(plain_answer(
                431, std::format("the request headers are too large; the limit is {} bytes", header_bytes_max)));
        } else if (error && !needs_more) {
            refuse(plain_answer(400, "this is not an HTTP request: " + error.message()));
        }
        if (phase_ == Phase::headers && parser_->is_header_done()) take_headers();
        if (phase_ == Phase::body) take_body();
        return !needs_more && used > 0;
    }

    void take_headers() {
        const auto& headers = parser_->get();
        const auto first_line = [&](const char* name) {
            const auto found = headers.find(name);
            return found == headers.end() ? std::nullopt : std::optional{view_of(found->value())};
        };
        std::forward_list<std::string> lists;
        const auto header = [&](const char* name) -> std::optional<std::string_view> {
            if (headers.count(name) < 2) return first_line(name);
            const auto* separator = boost::beast::iequals(name, "Cookie") ? "; " : ", ";
            auto& list = lists.emplace_front();
            for (auto [line, end] = headers.equal_range(name); line != end; ++line)
                list.append(list.empty() ? "" : separator).append(view_of(line->value()));
            return list;
        };
        is_head_ = headers.method() == http::verb::head;
        keep_alive_ = all_.options_.keep_alive && parser_->keep_alive();
        auto query = view_of(headers.target());
        const auto path = take_until('?', query);
        auto route =
            all_.router_({address_, path, query, header, view_of(headers.method_string()), first_line, refusal_});
        user_ = std::move(route.user);
        if (const auto* ready = std::get_if<HttpResponse>(&route.action))
            return parser_->is_done() ? answer(*ready) : refuse(*ready);
        const auto coding = headers[http::field::transfer_encoding];
        if (!coding.empty() && !boost::beast::iequals(coding, "chunked"))
            return refuse(plain_answer(400, "the only Transfer-Encoding supported is chunked"));
        if (parser_->content_length().value_or(0) > all_.options_.body_bytes_max) return refuse_large_body();

        handler_ = std::get<HttpHandler>(std::move(route.action));
        enter(Phase::body);
        parser_->eager(true);
        if (headers.version() >= 11 && boost::beast::iequals(headers[http::field::expect], "100-continue"))
            write("HTTP/1.1 100 Continue\r\n\r\n");
    }

    void take_body() {
        auto& body = parser_->get().body();
        if (body.size() > all_.options_.body_bytes_max) return refuse_large_body();
        if (!parser_->is_done()) return track_upload(body.size());
        const auto handler = std::move(handler_);
        auto complete = std::move(body);
        enter(Phase::handled);
        handler(std::move(complete), shared_from_this());
    }

    void track_upload(std::size_t bytes) {
        if (bytes > small_body_bytes && reserved_bytes_ == 0) {
            enter(Phase::queued);
            all_.admit_uploads();
        } else if (bytes / upload_step_bytes > upload_steps_ && !all_.is_draining_) {
            upload_steps_ = bytes / upload_step_bytes;
            enter(Phase::body);  // restarts the timeout
        }
    }

    void refuse_large_body() {
        refuse(plain_answer(413,
                            std::format("the body is too large; the limit is {} bytes", all_.options_.body_bytes_max)));
    }

    // --- writing ---------------------------------------------------------------------------------

    /// Sends the text, or queues it if an earlier write (a `100 Continue`) is still in progress.
    void write(std::string_view text) {
        unsent_ += text;
        if (!sending_.empty()) return;
        sending_ = std::exchange(unsent_, {});
        stream_.write(sending_, [self = shared_from_this()](error_code error, std::size_t) { self->written(error); });
    }

    void written(error_code error) {
        std::string{}.swap(sending_);
        if (error && phase_ != Phase::handled) return hang_up();
        if (!unsent_.empty()) return write({});
        if (phase_ != Phase::answering) return;
        if (const auto part = rest_ ? rest_() : ""; !part.empty()) return write(part);
        rest_ = {};
        if (!keep_alive_) stream_.socket().shutdown(Socket::shutdown_send, error);
        enter(keep_alive_ ? Phase::headers : Phase::lingering);
        advance();
    }

    Connections& all_;
    std::string address_;
    std::string refusal_;
    Stream stream_;
    Phase phase_ = Phase::headers;
    List::iterator place_;
    Clock::time_point since_;  ///< when the current timeout started

    std::array<char, 16'384> received_{};
    std::string input_;  ///< received, and not parsed yet
    bool is_reading_ = false;
    bool has_input_ended_ = false;

    // The current request.
    std::optional<http::request_parser<http::string_body>> parser_;
    HttpHandler handler_;
    std::size_t header_bytes_ = 0;
    std::string user_;
    std::size_t reserved_bytes_ = 0;
    std::size_t upload_steps_ = 0;
    Clock::time_point step_due_;
    bool is_head_ = false;
    bool keep_alive_ = false;

    std::string sending_;
    std::string unsent_;
    std::function<std::string()> rest_;  ///< generates the rest of the response
};

Connections::Connections(asio::io_context& io, HttpOptions options, HttpRouter router)
    : options_{std::move(options)}, router_{std::move(router)}, timer_{io}, upload_timer_{io} {}

/// At the limit, allow eviction only if at least a fifth of the connections are waiting for their peers. With fewer
/// candidates, we might evict a connection that has just been opened and has had no time to send its request.
bool Connections::can_add() const {
    if (count() < options_.connections_max) return true;
    return waiting_.size() >= options_.connections_max / 5 &&
           !std::ranges::all_of(waiting_, &Connection::is_moving_upload);
}

void Connections::add(Socket socket, asio::ssl::context* tls) {
    if (count() >= options_.connections_max && !waiting_.empty()) cut_one();
    std::make_shared<Connection>(*this, std::move(socket), tls)->start();
}

/// Avoid closing connections that are sending a body, because the router has already accepted their requests.
/// Otherwise, unauthenticated peers could evict them by flooding the server.
void Connections::cut_one() {
    const auto is_other = [](const auto& one) { return !one->is_in_body(); };
    const auto others = static_cast<std::size_t>(std::ranges::count_if(waiting_, is_other));
    const auto oldest = others > options_.connections_max / 10
                            ? std::ranges::find_if(waiting_, is_other)
                            : std::ranges::find_if_not(waiting_, &Connection::is_moving_upload);
    if (oldest != waiting_.end()) (*oldest)->hang_up();
}

void Connections::drain() {
    is_draining_ = true;
    options_.timeout = std::min(options_.timeout, drain_timeout);
    timer_.cancel();  // the handler rearms the timer with the new deadlines
}

bool Connections::is_drained() const {
    const auto is_done = [](const auto& one) { return one->phase() == Connection::Phase::lingering; };
    return is_draining_ && handled_.empty() && std::ranges::all_of(waiting_, is_done);
}

void Connections::watch_deadlines() {
    if (waiting_.empty() || std::exchange(is_timer_set_, true)) return;
    timer_.expires_at(waiting_.front()->deadline());
    timer_.async_wait([this](error_code) {
        while (!waiting_.empty() && waiting_.front()->deadline() <= Clock::now()) waiting_.front()->time_out();
        is_timer_set_ = false;
        watch_deadlines();
    });
}

/// Admits queued uploads, starting with the user who has the least memory reserved. Ties go to the smallest upload.
/// This keeps small batches from waiting behind senders that are uploading a large backlog.
void Connections::admit_uploads() {
    std::map<std::string, std::size_t> reserved;
    for (const auto& one : waiting_) reserved[one->user()] += one->reserved_bytes();
    std::multimap<std::pair<std::size_t, std::size_t>, Connection*> queued;
    for (const auto& one : waiting_) {
        if (one->phase() == Connection::Phase::queued)
            queued.emplace(std::pair{reserved[one->user()], one->upload_bytes()}, one.get());
    }
    if (queued.empty()) return;
    upload_timer_.expires_after(std::chrono::milliseconds{20});
    upload_timer_.async_wait([this](error_code cancelled) {
        if (!cancelled) admit_uploads();
    });
    if (!options_.accepts_upload()) return;
    for (const auto& [rank, upload] : queued) {
        while (reserved_bytes_ + upload->upload_bytes() > options_.uploads_bytes_max) {
            const auto stalled = std::ranges::find_if(waiting_, &Connection::is_stalled_upload);
            if (stalled == waiting_.end()) return;
            (*stalled)->time_out();
        }
        upload->admit_upload();
    }
}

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
