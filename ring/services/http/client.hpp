// Fetches small pages over HTTP or HTTPS.
#pragma once

#include <chrono>
#include <memory>

#include "common/endpoint.hpp"
#include "ring/services/http/message.hpp"

namespace anel {

enum class HttpScheme { http, https };

class HttpClient {
public:
    /// @param ca  the file of an authority that is trusted beside those of the system; may be empty
    explicit HttpClient(std::string ca);
    ~HttpClient();

    /// Blocks. Any thread may call. @param timeout  for all but the lookup of the host
    /// @return the status and the body. `unreachable`, with a cause that does not name the server
    [[nodiscard]] Result<HttpAnswer> get(HttpScheme scheme, const Endpoint& server, std::string_view path,
                                         std::chrono::microseconds timeout);

private:
    class Authorities;
    std::unique_ptr<Authorities> authorities_;
};

}  // namespace anel
