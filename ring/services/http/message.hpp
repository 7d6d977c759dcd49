// HTTP requests and answers, as plain values.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// The start of a request, without its body. Its views are valid only during the call that receives it.
struct HttpRequest {
    std::string address;  ///< of the peer, numeric
    std::string_view path;
    std::string_view query;  ///< what follows the `?`
    /// The value of the first header with this name, in any case. None: there is no such header.
    std::function<std::optional<std::string_view>(const char* name)> header;
    std::string_view method = "GET";
};

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpAnswer {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body{};
    HttpHeaders headers{};  ///< beside those that every answer has
    /// Continues a body that is too long to keep in memory: each call returns the next part, and at the end an empty one.
    /// A copy of the function must return the same parts.
    std::function<std::string()> rest{};
};

inline constexpr const char* prometheus_content_type = "text/plain; version=0.0.4; charset=utf-8";

/// An answer of one line.
[[nodiscard]] inline HttpAnswer plain_answer(int status, std::string_view line, HttpHeaders headers = {}) {
    return {.status = status, .body = std::string{line} + "\n", .headers = std::move(headers)};
}

/// Says that the request had no effect, and can be sent again. Most senders retry after this answer.
[[nodiscard]] inline HttpAnswer retry_later(std::string_view why) {
    return plain_answer(503, why, {{"Retry-After", "1"}});
}

/// Compares in a time that does not depend on where the texts differ.
[[nodiscard]] inline bool same_token(std::string_view left, std::string_view right) {
    if (left.size() != right.size()) return false;
    unsigned differ = 0;
    for (std::size_t at = 0; at < left.size(); ++at) differ |= static_cast<unsigned>(left[at] ^ right[at]);
    return differ == 0;
}

}  // namespace anel
