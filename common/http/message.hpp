// HTTP requests and responses, as plain values.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// The request line and headers. Its views are valid only during the call that receives it.
struct HttpRequest {
    std::string address;  ///< the peer's numeric address
    std::string_view path;
    std::string_view query;  ///< what follows the `?`
    /// Returns the value of the header with this name (case-insensitive), if any. Several lines are joined into a list.
    std::function<std::optional<std::string_view>(const char* name)> header;
    std::string_view method = "GET";
    /// Like `header`, but returns only the first line.
    std::function<std::optional<std::string_view>(const char* name)> first_line = header;
    std::string_view refusal{};  ///< see HttpOptions::check_peer
};

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpResponse {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body{};
    HttpHeaders headers{};  ///< in addition to the server's default headers
    /// Streams a body that is too large to keep in memory. Each call returns the next chunk, or an empty string at the
    /// end. The server runs a copy of this function first to compute Content-Length, so copies must return the same
    /// chunks.
    std::function<std::string()> rest{};
};

inline constexpr const char* prometheus_content_type = "text/plain; version=0.0.4; charset=utf-8";

/// Builds a one-line response.
[[nodiscard]] inline HttpResponse plain_answer(int status, std::string_view line, HttpHeaders headers = {}) {
    return {.status = status, .body = std::string{line} + "\n", .headers = std::move(headers)};
}

/// Builds a response indicating that the request had no effect and can be retried. Most senders retry automatically.
[[nodiscard]] inline HttpResponse retry_later(std::string_view why) {
    return plain_answer(503, why, {{"Retry-After", "1"}});
}

/// Compares two tokens in constant time.
[[nodiscard]] inline bool same_token(std::string_view left, std::string_view right) {
    if (left.size() != right.size()) return false;
    unsigned differ = 0;
    for (std::size_t at = 0; at < left.size(); ++at) differ |= static_cast<unsigned>(left[at] ^ right[at]);
    return differ == 0;
}

}  // namespace anel
