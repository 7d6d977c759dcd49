#include "programs/anel/gateway/request.hpp"

#include <array>
#include <format>
#include <set>

#include "common/hash/sha256.hpp"
#include "common/http/url.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/text_scan.hpp"

namespace anel::command {
namespace {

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

}  // namespace

std::string token_of(const HttpRequest& request) {
    auto credentials = request.first_line("Authorization").value_or("");
    const auto scheme = ascii_lower(take_until(' ', credentials));
    if (scheme == "bearer") return std::string{trimmed(credentials)};
    std::string decoded;
    if (scheme != "basic" || !append_from_base64(decoded, trimmed(credentials))) return {};
    const auto colon = decoded.find(':');
    return colon == decoded.npos ? "" : decoded.substr(colon + 1);
}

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

bool wants_all_sequences(const HttpRequest& request) { return query_values(request, "sequences").contains("all"); }

}  // namespace anel::command
