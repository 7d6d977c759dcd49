#include "ring/services/http/connection.hpp"

#include <fmt/format.h>

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "common/lines.hpp"
#include "ring/transport/address.hpp"
#include "ring/transport/sockets.hpp"

namespace anel::web {
namespace {

namespace http = boost::beast::http;
using Clock = std::chrono::steady_clock;

/// Also the most that a connection reads ahead of its parser.
constexpr std::uint32_t header_bytes_max = 32'768;
/// Cutting a body that is smaller than this would free too little.
constexpr std::size_t small_body_bytes = 65'536;
/// A peer that does not read its answer delays a shutdown for no longer than this.
constexpr std::chrono::seconds drain_timeout{5};

}  // namespace

class Connections::Connection final : public HttpExchange, public std::enable_shared_from_this<Connection> {
public:
    enum class Phase {
        headers,    ///< waits for the next request, or for the rest of its headers
        body,       ///< the router has accepted the headers
        handled,    ///< the handler has the request; reading goes on only to notice when the peer closes
        answering,  ///< writes the answer
        /// Has answered for the last time, and discards input until the peer closes. Closing a socket with unread input
        /// resets the connection, and the peer could then lose the answer.
        lingering,
        closed,
    };

    Connection(Connections& all, Socket socket, asio::ssl::context* tls)
        : all_{all},
          address_{without_ipv4_mapping(peer_address(socket.native_handle()))},
          stream_{std::move(socket), tls} {}

    void start() {
        place_ = all_.waiting_.insert(all_.waiting_.end(), shared_from_this());
        enter(Phase::headers);
        stream_.handshake(asio::ssl::stream_base::server, [self = shared_from_this()](error_code error, std::size_t) {
            if (error) self->hang_up();
            else self->advance();
        });
    }

    void answer(const HttpAnswer& answer) override {
        if (phase_ == Phase::closed) return;
        if (all_.options_.on_answer) all_.options_.on_answer(address_, answer);
        keep_alive_ = keep_alive_ && !all_.is_draining_;
        auto text = fmt::format("HTTP/1.1 {} {}\r\nConnection: {}\r\n{}Content-Type: {}\r\nContent-Length: {}\r\n",
                                answer.status, view_of(http::obsolete_reason(static_cast<http::status>(answer.status))),
                                keep_alive_ ? "keep-alive" : "close", all_.options_.headers, answer.content_type,
                                answer.body.size());
        for (const auto& [name, value] : answer.headers) text += fmt::format("{}: {}\r\n", name, value);
        text += "\r\n";
        if (!is_head_) text += answer.body;
        enter(Phase::answering);
        write(text);
    }
    void hang_up() override {
        if (phase_ == Phase::closed) return;
        const auto self = shared_from_this();  // the list may have the last reference
        enter(Phase::closed);
        error_code ignored;
        stream_.socket().close(ignored);
    }
    [[nodiscard]] bool is_abandoned() const override { return has_input_ended_; }

    /// Answers a request that was not read to its end, so no other can follow it.
    void refuse(const HttpAnswer& why) {
        keep_alive_ = false;
        answer(why);
    }

    void restart_timeout() { enter(phase_); }

    [[nodiscard]] Phase phase() const { return phase_; }
    [[nodiscard]] Clock::time_point deadline() const { return deadline_; }
    [[nodiscard]] std::size_t body_bytes() const { return body_bytes_; }

private:
    /// Moves the connection to the end of the list for this phase, and starts its timeout.
    void enter(Phase phase) {
        const auto list_of = [&](Phase one) -> List& { return one == Phase::handled ? all_.handled_ : all_.waiting_; };
        auto& list = list_of(std::exchange(phase_, phase));
        if (phase != Phase::body) {
            all_.body_bytes_ -= std::exchange(body_bytes_, 0);
            header_bytes_ = 0;
            parser_.reset();
            handler_ = {};
        }
        if (phase == Phase::closed) {
            list.erase(place_);
            return;
        }
        list_of(phase).splice(list_of(phase).end(), list, place_);
        deadline_ = Clock::now() + all_.options_.timeout;
        all_.watch_deadlines();
    }
    [[nodiscard]] bool is_in_request() const { return phase_ == Phase::headers || phase_ == Phase::body; }

    // --- reading ---------------------------------------------------------------------------------

    /// Does what the input allows, and asks for more.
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

    /// @return whether the parser may get further with the input that is left
    bool parse_some() {
        if (!parser_) {
            parser_.emplace();
            parser_->header_limit(header_bytes_max);
            parser_->body_limit(
                UINT64_MAX);  // take_headers() and take_body() check it, after the router has had its say
            is_head_ = false;
        }
        error_code error;
        const auto used = parser_->put(asio::buffer(input_), error);
        input_.erase(0, used);
        if (phase_ == Phase::headers) header_bytes_ += used;
        const bool needs_more = error == http::error::need_more;
        if (error == http::error::header_limit || header_bytes_ > header_bytes_max ||
            (needs_more && input_.size() > header_bytes_max)) {
            refuse(plain_answer(431, fmt::format("the headers of a request may have {} bytes", header_bytes_max)));
        } else if (error && !needs_more) {
            refuse(plain_answer(400, "this is not an HTTP request: " + error.message()));
        }
        if (phase_ == Phase::headers && parser_->is_header_done()) take_headers();
        if (phase_ == Phase::body) take_body();
        return !needs_more && used > 0;
    }

    void take_headers() {
        const auto& headers = parser_->get();
        const auto header = [&](const char* name) {
            const auto found = headers.find(name);
            return found == headers.end() ? std::nullopt : std::optional{view_of(found->value())};
        };
        is_head_ = headers.method() == http::verb::head;
        keep_alive_ = all_.options_.keep_alive && parser_->keep_alive();
        auto query = view_of(headers.target());
        const auto path = take_until('?', query);
        auto route = all_.router_({address_, path, query, header, view_of(headers.method_string())});
        if (const auto* ready = std::get_if<HttpAnswer>(&route))
            return parser_->is_done() ? answer(*ready) : refuse(*ready);
        const auto coding = headers[http::field::transfer_encoding];
        if (!coding.empty() && !boost::beast::iequals(coding, "chunked"))
            return refuse(plain_answer(400, "the only Transfer-Encoding that is allowed is chunked"));
        if (parser_->content_length().value_or(0) > all_.options_.body_bytes_max) return refuse_large_body();

        handler_ = std::get<HttpHandler>(std::move(route));
        enter(Phase::body);
        parser_->eager(true);
        if (headers.version() >= 11 && boost::beast::iequals(headers[http::field::expect], "100-continue"))
            write("HTTP/1.1 100 Continue\r\n\r\n");
    }

    void take_body() {
        auto& body = parser_->get().body();
        if (body.size() > all_.options_.body_bytes_max) return refuse_large_body();
        if (!parser_->is_done()) {
            all_.body_bytes_ += body.size() - std::exchange(body_bytes_, body.size());
            return all_.free_memory();
        }
        const auto handler = std::move(handler_);
        auto complete = std::move(body);
        enter(Phase::handled);
        handler(std::move(complete), shared_from_this());
    }

    void refuse_large_body() {
        refuse(plain_answer(413,
                            fmt::format("the body is too large; the limit is {} bytes", all_.options_.body_bytes_max)));
    }

    // --- writing ---------------------------------------------------------------------------------

    /// The text waits if an earlier one, `100 Continue`, is still being written.
    void write(std::string_view text) {
        unsent_ += text;
        if (!sending_.empty()) return;
        sending_ = std::exchange(unsent_, {});
        ++all_.writes_;
        stream_.write(sending_, [self = shared_from_this()](error_code error, std::size_t) { self->written(error); });
    }

    void written(error_code error) {
        --all_.writes_;
        std::string{}.swap(sending_);
        if (error && phase_ != Phase::handled) return hang_up();
        if (!unsent_.empty()) return write({});
        if (phase_ != Phase::answering) return;
        const bool goes_on = keep_alive_ && !all_.is_draining_;
        if (!goes_on) stream_.socket().shutdown(Socket::shutdown_send, error);
        enter(goes_on ? Phase::headers : Phase::lingering);
        advance();
    }

    Connections& all_;
    std::string address_;
    Stream stream_;
    Phase phase_ = Phase::headers;
    List::iterator place_;
    Clock::time_point deadline_;

    std::array<char, 16'384> received_{};
    std::string input_;  ///< received, and not parsed yet
    bool is_reading_ = false;
    bool has_input_ended_ = false;

    // The current request.
    std::optional<http::request_parser<http::string_body>> parser_;
    HttpHandler handler_;
    std::size_t header_bytes_ = 0;
    std::size_t body_bytes_ = 0;
    bool is_head_ = false;
    bool keep_alive_ = false;

    std::string sending_;
    std::string unsent_;
};

Connections::Connections(asio::io_context& io, HttpOptions options, HttpRouter router)
    : options_{std::move(options)}, router_{std::move(router)}, timer_{io} {}

/// If only a few connections wait for their peers, even the oldest of them may have had no time to send its request.
bool Connections::can_add() const {
    return count() < options_.connections_max || waiting_.size() >= options_.connections_max / 5;
}

void Connections::add(Socket socket, asio::ssl::context* tls) {
    if (count() >= options_.connections_max && !waiting_.empty()) cut_one();
    std::make_shared<Connection>(*this, std::move(socket), tls)->start();
}

/// Only a request that the router has accepted gets as far as its body. Strangers must not be able to cut it by opening
/// connections, so it is spared for as long as there are enough others.
void Connections::cut_one() {
    const auto is_other = [](const auto& one) { return one->phase() != Connection::Phase::body; };
    const auto others = static_cast<std::size_t>(std::ranges::count_if(waiting_, is_other));
    const auto oldest =
        others > options_.connections_max / 10 ? std::ranges::find_if(waiting_, is_other) : waiting_.begin();
    (*oldest)->hang_up();
}

void Connections::drain() {
    using enum Connection::Phase;
    is_draining_ = true;
    options_.timeout = std::min(options_.timeout, drain_timeout);
    for (const auto& connection : List{waiting_}) {
        if (connection->phase() == headers) connection->hang_up();
        else if (connection->phase() == body) connection->refuse(retry_later("the server is shutting down"));
        else connection->restart_timeout();
    }
    timer_.cancel();  // its handler sets it again, for the new deadlines
}

void Connections::watch_deadlines() {
    if (waiting_.empty() || std::exchange(is_timer_set_, true)) return;
    timer_.expires_at(waiting_.front()->deadline());
    timer_.async_wait([this](error_code) {
        while (!waiting_.empty() && waiting_.front()->deadline() <= Clock::now()) waiting_.front()->hang_up();
        is_timer_set_ = false;
        watch_deadlines();
    });
}

void Connections::free_memory() {
    while (body_bytes_ > options_.bodies_bytes_max) {
        const auto oldest =
            std::ranges::find_if(waiting_, [](const auto& one) { return one->body_bytes() > small_body_bytes; });
        if (oldest == waiting_.end()) return;
        (*oldest)->refuse(retry_later("too many large bodies are arriving at once"));
    }
}

}  // namespace anel::web
