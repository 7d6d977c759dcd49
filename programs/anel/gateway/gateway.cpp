#include "programs/anel/gateway/gateway.hpp"

#include <malloc.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <format>
#include <set>

#include "common/base/descriptor.hpp"
#include "common/base/try.hpp"
#include "common/hash/sha256.hpp"
#include "common/http/message.hpp"
#include "common/http/url.hpp"
#include "common/os/address.hpp"
#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "common/protocol/certificate.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "common/text/text_scan.hpp"
#include "programs/anel/gateway/body.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {

Result<Tokens> Tokens::load(const std::string& file, std::size_t name_bytes_max) {
    Tokens tokens{file, name_bytes_max};
    if (const auto errors = tokens.reload(); !errors.empty()) return failure(ErrorCode::bad_configuration, errors[0]);
    if (tokens.entries_.empty())
        return failure(ErrorCode::bad_configuration, file + " has no access token", "add a line NAME TOKEN");
    return tokens;
}

Result<std::optional<std::string>> Tokens::name_of(std::string_view token) {
    for (const auto& error : reload()) log_warning("{}", error);
    if (!file_.text()) return std::unexpected{file_.text().error()};
    for (const auto& entry : entries_) {
        if (same_token(entry.token, token)) return entry.name;
    }
    return std::nullopt;
}

bool Tokens::has_name(const std::string& name) const {
    return std::ranges::find(entries_, name, &Entry::name) != entries_.end();
}

std::vector<std::string> Tokens::reload() {
    if (!file_.reload()) return {};
    entries_.clear();
    if (!file_.text()) return {file_.text().error().message()};
    std::vector<std::string> errors;
    std::string_view text = *file_.text();
    for (int number = 1; !text.empty(); ++number) {
        const auto line = trimmed(take_until('\n', text));
        if (line.empty() || line.starts_with('#')) continue;
        if (auto entry = parse_line(line)) entries_.push_back(std::move(*entry));
        else errors.push_back(std::format("{}, line {}: {}", file_.path(), number, entry.error().cause));
    }
    return errors;
}

Result<Tokens::Entry> Tokens::parse_line(std::string_view line) const {
    constexpr std::size_t token_bytes_min = 16;
    const auto bad = [](std::string why) { return failure(ErrorCode::bad_configuration, std::move(why)); };
    const auto name = line.substr(0, line.find_first_of(blanks));
    const auto token = trimmed(line.substr(name.size()));
    if (token.empty() || std::ranges::any_of(token, [](char byte) { return byte <= ' ' || byte > '~'; }))
        return bad("expected NAME TOKEN, both in ASCII and without spaces");
    if (!is_client_name(name) || name.size() > name_bytes_max_)
        return bad(
            std::format("a name must consist of 1 to {} letters, digits and ._-, and begin with a letter or digit",
                        name_bytes_max_));
    if (token.size() < token_bytes_min)
        return bad(std::format("a token needs at least {} characters; generate one with openssl rand -hex 16",
                               token_bytes_min));
    if (std::ranges::find(entries_, token, &Entry::token) != entries_.end())
        return bad("an earlier line has the same token");
    return Entry{std::string{name}, std::string{token}};
}

namespace {

// Interprets a request's URL and headers.

/// A bearer token, or the password of Basic authentication. Empty if the request has neither.
[[nodiscard]] std::string token_of(const HttpRequest& request);

constexpr const char* opentelemetry_hint =
    "for OpenTelemetry, put Fluent Bit in front of the gateway: see docs/guides/http.md#opentelemetry";

/// The comma-separated values of all query parameters with this name, in lower case. Parameters may also follow a
/// semicolon in the path, because kube-apiserver 1.34 drops the query from its webhook's URL.
std::set<std::string> query_values(const HttpRequest& request, std::string_view name) {
    auto in_path = request.path;
    take_until(';', in_path);
    const auto query = std::format("{};{}", in_path, request.query);
    std::set<std::string> values;
    for (const auto& parameter : parameters_of(query, ";&")) {
        if (ascii_lower(parameter.name) != name) continue;
        const auto list = ascii_lower(parameter.value.value_or(std::string{parameter.text}));
        for (std::string_view rest = list; !rest.empty();) values.emplace(trimmed(take_until(',', rest)));
    }
    return values;
}

bool names_credential(std::string_view header) {
    // These headers identify an event or its actor. Those that begin with "ce-" are attributes of CloudEvents.
    constexpr std::array harmless{"x-event-key", "ce-authid", "ce-authtype", "ce-partitionkey"};
    if (std::ranges::count(harmless, header) > 0 || header.ends_with("idempotency-key")) return false;
    constexpr std::array words{"auth", "cookie", "token", "secret", "passw", "credential", "jwt", "key"};
    return std::ranges::any_of(words, [&](const char* word) { return header.find(word) != header.npos; });
}

/// Returns a JSON object with the request headers listed in the URL's `headers` parameter, or an empty string if none
/// are listed.
std::string headers_to_store(const HttpRequest& request, const decltype(HttpRequest::header)& header) {
    const auto names = query_values(request, "headers");
    if (names.empty()) return {};
    const auto token = token_of(request);
    std::string json = "{";
    for (const auto& name : names) {
        const auto value = header(name.c_str());
        if (!value) continue;
        const bool is_secret = names_credential(name) || value == header("Authorization") ||
                               (!token.empty() && value->find(token) != value->npos);
        if (json.size() > 1) json += ',';
        append_json_member(json, name, is_secret ? "(redacted)" : *value);
    }
    return json + "}";
}

/// Uses the headers that the URL's `key` parameter names, or else Idempotency-Key. If one is missing, there is no key.
KeySource key_source_of(const HttpRequest& request) {
    const std::set<std::string> standard{"idempotency-key"};
    auto names = query_values(request, "key");
    const bool is_named = !names.empty();
    if (!is_named) names = standard;
    KeySource source{.has_body = names.erase("body") > 0};
    for (const auto& name : names) {
        auto value = request.first_line(name.c_str()).value_or("");
        if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"'))
            value = value.substr(1, value.size() - 2);
        if (value.empty()) return is_named ? KeySource{.missing_header = name} : KeySource{};
        // This key is the one that plain text and `anel send` would use. All others contain a line feed.
        if (names == standard && !source.has_body && value.size() <= limits::idempotency_key_bytes_max)
            return {std::string{value}};
        source.headers = std::format("\n{}", hash_bytes(sha256({source.headers, name, "\n", value})));
    }
    return source;
}

/// Whether an empty body means a CloudEvent without data. Any other empty body may be a lost one: when curl or a proxy
/// retries an upload from a stream, it sends the same headers and no chunks. A 200 would hide that loss.
bool may_lack_data(const HttpRequest& request) {
    return !request.header("ce-id").value_or("").empty() && !request.header("Transfer-Encoding");
}

std::optional<BodyFormat> format_of_path(std::string_view path) {
    using enum BodyFormat::Split;
    if (path == "/message") return BodyFormat{message};
    if (path == "/lines") return BodyFormat{lines};
    if (path == "/array") return BodyFormat{array};
    constexpr std::string_view with_key = "/array/";
    if (!path.starts_with(with_key) || path == with_key) return std::nullopt;
    return BodyFormat{array, std::string{path.substr(with_key.size())}};
}

std::string token_of(const HttpRequest& request) {
    auto credentials = request.first_line("Authorization").value_or("");
    const auto scheme = ascii_lower(take_until(' ', credentials));
    if (scheme == "bearer") return std::string{trimmed(credentials)};
    std::string decoded;
    if (scheme != "basic" || !append_from_base64(decoded, trimmed(credentials))) return {};
    const auto colon = decoded.find(':');
    return colon == decoded.npos ? "" : decoded.substr(colon + 1);
}

/// Returns the body's format, or an error response if the request cannot post messages.
std::expected<BodyFormat, HttpResponse> body_format_of(const HttpRequest& request) {
    const auto refusal = [](int status, std::string_view why, HttpHeaders headers = {}) {
        return std::unexpected{plain_answer(status, why, std::move(headers))};
    };
    const auto path = percent_decoded(request.path.substr(0, request.path.find(';')));
    if (!path) return refusal(400, "the path has an invalid escape; write a percent sign as %25");
    auto format = format_of_path(*path);
    if (request.path == "/v1/logs") return refusal(404, std::string{"OTLP is not supported; "} + opentelemetry_hint);
    if (!format) return refusal(404, "not found; post to /message, /lines, /array or /array/KEY");
    if (request.method != "POST") return refusal(405, "this URL accepts only POST", {{"Allow", "POST"}});
    // Reject requests from browsers, so that a malicious web page cannot post messages. Browsers add these headers to
    // every POST, even in a DNS rebinding attack.
    if (request.header("Origin") || request.header("Sec-Fetch-Site"))
        return refusal(403, "requests from web pages are refused");
    const auto type = ascii_lower(request.header("Content-Type").value_or(""));
    if (format->split != BodyFormat::Split::message &&
        (type.find("protobuf") != type.npos || type.starts_with("application/grpc")))
        return refusal(415, std::string{"Protobuf bodies cannot be split into messages; "} + opentelemetry_hint);
    if (format->split != BodyFormat::Split::message && type.starts_with("multipart/"))
        return refusal(415,
                       "a form upload (multipart) cannot be split into messages; post the file itself, as curl "
                       "--data-binary @FILE does");
    const auto encoding = ascii_lower(request.header("Content-Encoding").value_or(""));
    if (encoding == "gzip" || encoding == "x-gzip") format->compression = Compression::gzip;
    else if (encoding == "zstd") format->compression = Compression::zstd;
    else if (!encoding.empty() && encoding != "identity")
        return refusal(415, "Content-Encoding must be gzip or zstd", {{"Accept-Encoding", "gzip, zstd"}});
    format->headers = headers_to_store(request, request.header);
    format->first_lines = headers_to_store(request, request.first_line);
    format->may_be_empty = !format->headers.empty() && may_lack_data(request);
    format->key_source = key_source_of(request);
    return std::move(*format);
}

/// Whether the URL has `sequences=all`.
bool wants_all_sequences(const HttpRequest& request) { return query_values(request, "sequences").contains("all"); }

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
    if (log_limit_.may_log(steady_now(), topic)) log_warning("{}", line);
}

}  // namespace anel::command
