#include "ring/tools/gateway/gateway.hpp"

#include <fmt/format.h>
#include <malloc.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <strings.h>
#include <unistd.h>

#include <csignal>

#include "common/descriptor_limit.hpp"
#include "common/lines.hpp"
#include "common/try.hpp"
#include "ring/os/log.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/transport/address.hpp"

namespace anel::command {
namespace {

/// Longer than the 90 s after which Go closes an idle connection. If the server closed it first, a request might be
/// on its way, and Go does not repeat a POST.
constexpr std::chrono::seconds peer_timeout{120};
constexpr std::size_t gateway_connections_max = 1280;
/// The memory for the bodies that are being received, and as much again for those that are held.
constexpr std::size_t bodies_bytes_min = std::size_t{128} << 20U;

bool is_word(std::string_view text, std::string_view word) {
    return text.size() == word.size() && ::strncasecmp(text.data(), word.data(), word.size()) == 0;
}

/// None: messages cannot be posted to this path.
std::optional<BodyFormat> body_format_of(std::string_view path) {
    using enum BodyFormat::Split;
    if (path == "/message") return BodyFormat{message};
    if (path == "/lines") return BodyFormat{lines};
    if (path == "/array") return BodyFormat{array};
    constexpr std::string_view with_key = "/array/";
    if (!path.starts_with(with_key) || path == with_key) return std::nullopt;
    return BodyFormat{array, printable(path.substr(with_key.size()))};
}

}  // namespace

Result<void> Gateway::start(GatewayOptions options) {
    allow_all_descriptors();
    // Beast reserves a body's declared size. That takes no memory only if the pages are fresh, and not recycled by glibc.
    ::mallopt(M_MMAP_THRESHOLD, 128 * 1024);
    // The other half is for the clients, which must be able to reconnect.
    const auto connections = std::min(gateway_connections_max, static_cast<std::size_t>(::sysconf(_SC_OPEN_MAX)) / 2);
    const auto bodies_bytes = std::max(bodies_bytes_min, 4 * options.body_bytes);
    HttpOptions http{.connections_max = connections,
                     .timeout = peer_timeout,
                     .body_bytes_max = options.body_bytes,
                     .bodies_bytes_max = bodies_bytes,
                     .keep_alive = true,
                     .certificate_file = options.certificate_file,
                     .private_key_file = options.private_key_file,
                     .on_answer = std::bind_front(&Gateway::count_answer, this)};
    tokens_ = std::move(options.tokens);
    server_ = ANEL_TRY(HttpServer::listen(listening_hosts(options.bind), options.port, std::move(http),
                                          std::bind_front(&Gateway::route, this)));
    // The last fifth of the connections stays free for health checks and retries.
    outbox_.emplace(
        *server_, std::move(options.client),
        Outbox::Limits{.body_bytes = options.body_bytes, .requests = connections * 4 / 5, .bytes = bodies_bytes});
    return {};
}

void Gateway::run() {
    (void)outbox_->probe(anonymous_sender);  // so that the log tells of a ring that is away before any request comes
    server_->post([this] { tick(); });
    server_->run();
    outbox_->close();
}

void Gateway::tick() {
    if (signalled()) {
        for (const int number : {SIGINT, SIGTERM}) std::signal(number, SIG_DFL);
        if (const auto held = outbox_->held_requests(); held > 0)
            log_info("shutting down when the held requests ({}) are durable; a second signal gives them up", held);
        return server_->drain();
    }
    outbox_->drop_senders([&](const std::string& name) { return name == anonymous_sender || tokens_->has_name(name); });
    server_->post_after(std::chrono::milliseconds{100}, [this] { tick(); });
}

Gateway::Route Gateway::route(const HttpRequest& request) {
    const auto format = body_format_of(request.path);
    const bool is_page = request.path == "/healthz" || request.path == "/readyz" || request.path == "/metrics";
    if (!format && !is_page) return plain_answer(404, "not found; post to /message, /lines, /array or /array/KEY");
    if (format && request.method != "POST") return plain_answer(405, "this URL takes only POST", {{"Allow", "POST"}});
    if (is_page && request.method != "GET" && request.method != "HEAD")
        return plain_answer(405, "this URL takes only GET and HEAD", {{"Allow", "GET, HEAD"}});
    if (request.path == "/healthz") return plain_answer(200, "ok");
    if (request.path == "/readyz") return readiness();
    auto sender = sender_of(request);
    if (!sender) return sender.error();
    if (!format) return metrics();
    return route_post(request, *format, std::move(*sender));
}

Gateway::Route Gateway::route_post(const HttpRequest& request, BodyFormat format, std::string sender) {
    // A browser adds these to every POST, also for a page whose host name was made to resolve to this machine.
    if (request.header("Origin") || request.header("Sec-Fetch-Site"))
        return plain_answer(403, "requests from web pages are refused");
    const auto encoding = request.header("Content-Encoding").value_or("");
    format.is_gzip = is_word(encoding, "gzip") || is_word(encoding, "x-gzip");
    if (!format.is_gzip && !encoding.empty() && !is_word(encoding, "identity"))
        return plain_answer(415, "the only Content-Encoding that is allowed is gzip", {{"Accept-Encoding", "gzip"}});
    auto head = fmt::format("{}\n{}?{}\n{}", request.header("Authorization").value_or(""), request.path, request.query,
                            encoding);
    return [this, sender = std::move(sender), head = std::move(head), format = std::move(format)](
               std::string body, std::shared_ptr<HttpExchange> exchange) {
        outbox_->submit({sender, head, std::move(body), format, std::move(exchange)});
    };
}

/// @return the name of the request's token, or the refusal
tl::expected<std::string, HttpAnswer> Gateway::sender_of(const HttpRequest& request) {
    if (!tokens_) return anonymous_sender;
    auto token = request.header("Authorization").value_or("");
    const bool is_bearer = is_word(take_until(' ', token), "Bearer");
    const auto name = tokens_->name_of(trimmed(token));
    // Some senders drop their events after a 401, so that would be the wrong answer to a mistake of the operator.
    if (!name) return tl::unexpected{retry_later("the gateway cannot read its tokens")};
    if (is_bearer && *name) return **name;
    const auto* why = is_bearer ? "this token is not known" : "a token is needed: send Authorization: Bearer TOKEN";
    return tl::unexpected{plain_answer(401, why, {{"WWW-Authenticate", "Bearer"}})};
}

/// Anybody may ask, so the reason is only logged. It names nodes.
HttpAnswer Gateway::readiness() {
    return outbox_->probe(anonymous_sender) ? plain_answer(503, "the ring is not reachable")
                                            : plain_answer(200, "ready");
}

HttpAnswer Gateway::metrics() {
    using prometheus::MetricType;
    std::vector<prometheus::MetricFamily> families;
    const auto family = [&](const std::string& name, MetricType type, const char* help) {
        families.push_back({"anel_gateway_" + name, help, type, {}});
    };
    const auto sample = [&](std::uint64_t value, const char* label = nullptr, const std::string& text = {}) {
        auto& metric = families.back().metric.emplace_back();
        metric.counter.value = metric.gauge.value = static_cast<double>(value);
        if (label != nullptr) metric.label.push_back({label, text});
    };
    family("responses_total", MetricType::Counter, "Responses, by HTTP status code");
    for (const auto& [status, count] : answers_) sample(count, "code", std::to_string(status));
    family("messages_total", MetricType::Counter, "Messages that became durable, by the name of their token");
    for (const auto& [sender, count] : outbox_->counters().durable) sample(count, "sender", sender);
    family("joined_requests_total", MetricType::Counter, "Retries that joined a held request");
    sample(outbox_->counters().joined);
    family("held_requests", MetricType::Gauge, "Requests that are waiting for the ring");
    sample(outbox_->held_requests());
    family("held_bytes", MetricType::Gauge, "Memory that those requests use");
    sample(outbox_->held_bytes());
    family("connections", MetricType::Gauge, "Open HTTP connections");
    sample(server_->connections());
    family("ring_up", MetricType::Gauge, "1 if the ring serves this gateway");
    sample(outbox_->probe(anonymous_sender) ? 0 : 1);
    return {200, prometheus_content_type, prometheus::TextSerializer{}.Serialize(families)};
}

/// Many senders drop a refused request without a word, so the operator has to learn of it here.
void Gateway::count_answer(const std::string& address, const HttpAnswer& answer) {
    ++answers_[answer.status];
    if (answer.status == 200) return;
    const auto now = std::chrono::steady_clock::now();
    const auto [last, is_first] = logged_at_.try_emplace(answer.status, now);
    if (!is_first && now - last->second < std::chrono::seconds{10}) return;
    last->second = now;
    log_warning("answered {} to {}: {}", answer.status, address,
                printable(answer.body.substr(0, answer.body.size() - 1)));
}

}  // namespace anel::command
