// Fetches small pages over HTTP or HTTPS.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "common/http/message.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel {

enum class HttpScheme { http, https };

class HttpClient {
public:
    /// @param ca  an optional CA file to trust in addition to the system's CAs
    explicit HttpClient(std::string ca);
    ~HttpClient();

    /// Performs a blocking GET request. Thread-safe. Fails with `unreachable`, whose message does not include the
    /// server's name.
    /// @param timeout  covers everything except the DNS lookup
    Result<HttpResponse> get(HttpScheme scheme, const Endpoint& server, std::string_view path,
                             std::chrono::microseconds timeout);

private:
    class Authorities;
    std::unique_ptr<Authorities> authorities_;
};

/// Opens a TCP connection, and returns the rest of the server's first line if it starts with `greeting`.
/// @param reply  is sent after that line, before the connection is closed
/// @param timeout  covers everything except the DNS lookup
[[nodiscard]] std::optional<std::string> read_greeting(const Endpoint& server, std::string_view greeting,
                                                       std::string_view reply, std::chrono::microseconds timeout);

}  // namespace anel
