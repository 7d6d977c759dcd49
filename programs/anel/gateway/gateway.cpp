#include "programs/anel/gateway/gateway.hpp"

#include <malloc.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <unistd.h>

#include <csignal>
#include <format>

#include "common/base/descriptor_limit.hpp"
#include "common/base/try.hpp"
#include "common/os/address.hpp"
#include "common/os/log.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/gateway/request.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

/// This exceeds the 90 s idle timeout of Go's HTTP client, so that the client closes idle connections first. If we
/// closed one just as a POST was being sent, the request would fail, and Go would not retry it.
constexpr std::chrono::seconds peer_timeout{120};
constexpr std::size_t gateway_connections_max = 1280;
constexpr std::size_t uploads_bytes_min = std::size_t{128} << 20U;
/// The sender name used in logs and metrics for a POST without a valid token. No token can have this name.
constexpr const char* unknown_sender = "(unknown)";

HttpResponse refusal_of(const Error& error) {
    if (error.code == ErrorCode::try_again) return retry_later(error.message());
    const int status = error.code == ErrorCode::too_large ? 413 : error.code == ErrorCode::unsupported ? 415 : 400;
    return plain_answer(status, error.message());
}

}  // namespace

Result<void> Gateway::start(GatewayOptions options) {
    raise_descriptor_limit();
    // Boost.Beast allocates the full Content-Length before the body arrives. Make glibc use mmap for large allocations,
    // so that pages consume no memory until they are written.
    ::mallopt(M_MMAP_THRESHOLD, 128 * 1024);
    // Leave half of the descriptors for the ring clients, which must be able to reconnect.
    const auto connections = std::min(gateway_connections_max, static_cast<std::size_t>(::sysconf(_SC_OPEN_MAX)) / 2);
    auto& http = options.http;
    body_bytes_ = http.body_bytes_max;
    uploads_bytes_ = std::max(uploads_bytes_min, 4 * body_bytes_);
    http.connections_max = connections;
    http.timeout = peer_timeout;
    http.uploads_bytes_max = uploads_bytes_;
    http.accepts_upload = std::bind_front(&Gateway::accepts_upload, this);
    http.keep_alive = true;
    http.on_answer = std::bind_front(&Gateway::count_answer, this);
    http.on_failed_handshake = std::bind_front(&Gateway::count_failed_handshake, this);
    tokens_ = std::move(options.tokens);
    server_ = ANEL_TRY(HttpServer::listen(listening_hosts(options.bind), options.port, std::move(http),
                                          std::bind_front(&Gateway::route, this)));
    expander_.emplace(*server_, Expander::Limits{body_bytes_, std::max<std::size_t>(connections / 8, 1)});
    // Reserve 20% of the connections for health checks and retries.
    outbox_.emplace(
        *server_, std::move(options.client),
        Outbox::Limits{
            .requests = connections * 4 / 5, .bytes = uploads_bytes_ * 3 / 2, .small_bytes = uploads_bytes_ / 4},
        std::bind_front(&Gateway::count_stored, this));
    return {};
}

void Gateway::run() {
    (void)outbox_->is_ready();  // connect now, so that an unreachable ring is logged at startup
    server_->post([this] { tick(); });
    server_->run();
    outbox_->close();
}

void Gateway::tick() {
    if (signalled()) {
        for (const int number : {SIGINT, SIGTERM}) std::signal(number, SIG_DFL);
        if (const auto held = outbox_->held_requests(); held > 0)
            log_info("shutting down once the pending requests ({}) are durable; a second signal abandons them", held);
        return server_->drain();
    }
    outbox_->drop_senders([&](const std::string& name) { return name == anonymous_sender || tokens_->has_name(name); });
    server_->post_after(std::chrono::milliseconds{100}, [this] { tick(); });
}

HttpRoute Gateway::route(const HttpRequest& request) {
    if (request.path == "/healthz" || request.path == "/readyz" || request.path == "/metrics") return {page(request)};
    const auto sender = sender_of(request);
    const auto name = request.method == "GET" || request.method == "HEAD" ? "" : sender.value_or(unknown_sender);
    auto format = body_format_of(request);
    if (!format) return {format.error(), name};
    if (!sender) return {sender.error(), name};
    if (!request.refusal.empty()) return {plain_answer(403, request.refusal), name};
    if (const auto& header = format->key_source.missing_header) {
        warn(name + " without a key",
             std::format(R"({} at {} sent no header "{}", which ?key= names, so each retry will be stored again; )"
                         "correct the name in the sender's URL",
                         name, request.address, printable(header->substr(0, 100))));
    }
    if (parse_number(request.header("Content-Length").value_or("")) > small_body_bytes && !accepts_upload())
        return {retry_later("too many requests are waiting for the ring"), name};
    HttpHandler submit = [this, name, format, wants_all = wants_all_sequences(request)](
                             std::string text, std::shared_ptr<HttpExchange> exchange) {
        expander_->parse(name, std::move(text), *format, [this, name, wants_all, exchange](Result<Body> body) {
            if (body) outbox_->submit({name, tokens_ ? name : "", std::move(*body)}, {exchange, wants_all});
            else exchange->answer(refusal_of(body.error()));
        });
    };
    return {std::move(submit), name};
}

HttpResponse Gateway::page(const HttpRequest& request) {
    if (request.method != "GET" && request.method != "HEAD")
        return plain_answer(405, "this URL accepts only GET and HEAD", {{"Allow", "GET, HEAD"}});
    if (request.path == "/healthz") return plain_answer(200, "ok");
    if (request.path == "/readyz")  // unauthenticated, so only the log gives the reason, which may name node addresses
        return outbox_->is_ready() ? plain_answer(200, "ready") : plain_answer(503, "the ring is not reachable");
    const auto sender = sender_of(request);
    return sender ? metrics() : sender.error();
}

/// Returns whether to start receiving a large body. We stop well before the outbox is full, to leave room for uploads
/// in progress and for small requests.
bool Gateway::accepts_upload() const {
    return outbox_->held_bytes() + expander_->held_bytes() + body_bytes_ <= uploads_bytes_ / 2;
}

/// Returns the name of the request's token, or an error response.
std::expected<std::string, HttpResponse> Gateway::sender_of(const HttpRequest& request) {
    if (!tokens_) return anonymous_sender;
    const auto token = token_of(request);
    const auto name = tokens_->name_of(token);
    // An unreadable token file is a server problem. Avoid 401, which makes some senders drop their events.
    if (!name) return std::unexpected{retry_later("the gateway cannot read its tokens")};
    if (*name) return **name;
    const auto* why = token.empty() ? "a token is required; send Authorization: Bearer TOKEN, or use it as the password"
                                    : "unknown token";
    // Offer Basic authentication too. Given a URL with a password, some clients send it only after this challenge.
    return std::unexpected{
        plain_answer(401, why, {{"WWW-Authenticate", R"(Basic realm="anel")"}, {"WWW-Authenticate", "Bearer"}})};
}

HttpResponse Gateway::metrics() {
    using prometheus::MetricType;
    std::vector<prometheus::MetricFamily> families;
    const auto family = [&](const std::string& name, MetricType type, const char* help) {
        families.push_back({"anel_gateway_" + name, help, type, {}});
    };
    const auto sample = [&](std::uint64_t value, std::vector<prometheus::ClientMetric::Label> labels = {}) {
        auto& metric = families.back().metric.emplace_back();
        metric.counter.value = metric.gauge.value = static_cast<double>(value);
        metric.label = std::move(labels);
    };
    family("responses_total", MetricType::Counter, "Responses, by HTTP status code");
    for (const auto& [status, count] : answers_) sample(count, {{"code", std::to_string(status)}});
    family("messages_total", MetricType::Counter,
           "Messages that were confirmed as durable, by the name of their token");
    for (const auto& [sender, counters] : senders_) sample(counters.messages, {{"sender", sender}});
    family("oversized_events_total", MetricType::Counter, "Lines and elements that were stored in pieces");
    for (const auto& [sender, counters] : senders_) sample(counters.irregular.oversized, {{"sender", sender}});
    family("invalid_utf8_events_total", MetricType::Counter,
           "Lines and elements that were stored although they are not UTF-8");
    for (const auto& [sender, counters] : senders_) sample(counters.irregular.invalid_utf8, {{"sender", sender}});
    family("refused_requests_total", MetricType::Counter, "Requests to store messages that did not get a 200");
    for (const auto& [sender, counters] : senders_) {
        for (const auto& [status, count] : counters.refused)
            sample(count, {{"sender", sender}, {"code", std::to_string(status)}});
    }
    family("failed_handshakes_total", MetricType::Counter, "TLS handshakes that failed");
    sample(failed_handshakes_);
    family("joined_requests_total", MetricType::Counter,
           "Repeats that arrived while their request was still waiting for the ring");
    sample(outbox_->joined_requests());
    family("held_requests", MetricType::Gauge, "Requests that are waiting for the ring");
    sample(outbox_->held_requests());
    family("held_seconds", MetricType::Gauge, "How long the oldest of them has waited");
    sample(static_cast<std::uint64_t>(outbox_->longest_wait().count()));
    family("held_bytes", MetricType::Gauge, "Memory that those requests use");
    sample(outbox_->held_bytes());
    family("connections", MetricType::Gauge, "Open HTTP connections");
    sample(server_->connections());
    family("ring_up", MetricType::Gauge, "1 if the ring serves this gateway");
    sample(outbox_->is_ready() ? 1 : 0);
    return {200, prometheus_content_type, prometheus::TextSerializer{}.Serialize(families)};
}

/// Many senders silently drop rejected requests, so report them to the operator here.
void Gateway::count_answer(const std::string& address, const std::string& sender, const HttpResponse& answer) {
    ++answers_[answer.status];
    if (answer.status == 200) return;
    if (!sender.empty()) ++senders_[sender].refused[answer.status];
    const auto topic = std::format("answered {} to {}", answer.status, sender.empty() ? "" : sender + " at ");
    warn(topic, std::format("{}{}: {}", topic, address, printable(answer.body.substr(0, answer.body.size() - 1))));
}

void Gateway::count_stored(const PostedRequest& request, std::uint64_t messages) {
    const auto count = [&](std::uint64_t& total, std::uint64_t events, const char* what) {
        total += events;
        if (events > 0)
            warn(request.sender + what, std::format("{} sent {} {}", request.sender, plural(events, "event"), what));
    };
    auto& counters = senders_[request.sender];
    counters.messages += messages;
    const auto& irregular = request.body.irregular();
    count(counters.irregular.oversized, irregular.oversized, "longer than ANEL_MESSAGE_BYTES; stored in pieces");
    count(counters.irregular.invalid_utf8, irregular.invalid_utf8,
          "with invalid UTF-8; stored unchanged, so a search will not find accented letters");
}

void Gateway::count_failed_handshake(const std::string& address, const std::string& why) {
    ++failed_handshakes_;
    warn("TLS", std::format("the TLS handshake with {} failed: {}", address, why));
}

void Gateway::warn(const std::string& topic, const std::string& line) {
    const auto now = std::chrono::steady_clock::now();
    const auto [last, is_first] = logged_at_.try_emplace(topic, now);
    if (!is_first && now - last->second < std::chrono::seconds{10}) return;
    last->second = now;
    log_warning("{}", line);
}

}  // namespace anel::command
