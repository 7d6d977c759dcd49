// Requests over HTTP, to a node's real server on loopback.
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <atomic>

#include "common/descriptor.hpp"
#include "ring/services/status/http_server.hpp"
#include "tests/verification/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

const std::string token = "4f1c9a0b7d2e4f1c9a0b7d2e4f1c9a0b";

struct Page {
    RefusalLog refusals;
    std::atomic<bool> shown{false};  ///< something was asked for that needs the token
    std::uint16_t port = 9000;
    std::unique_ptr<HttpServer> server;

    Page() {
        while (!server) {
            require(++port < 9100, "a port is free");
            auto started = HttpServer::start({"127.0.0.1"}, port, token, refusals, [this](std::string_view path) {
                if (path != "/healthz" && path != "/readyz") shown = true;
                return HttpAnswer{};
            });
            if (started) server = std::move(*started);
        }
    }

    /// @return all that came until the server closed the connection
    [[nodiscard]] std::string ask(const std::string& request) const {
        const Descriptor client{socket(AF_INET, SOCK_STREAM, 0)};
        const linger at_once{1, 0};  // or closed connections would use up all ports
        setsockopt(client.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
        const sockaddr_in at{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
        // libFuzzer's timer interrupts calls.
        require(TEMP_FAILURE_RETRY(connect(client.get(), reinterpret_cast<const sockaddr*>(&at), sizeof at)) == 0,
                "the server listens");
        send(client.get(), request.data(), request.size(), MSG_NOSIGNAL);
        std::string answer;
        std::array<char, 4096> part{};
        for (ssize_t got = 0; (got = TEMP_FAILURE_RETRY(recv(client.get(), part.data(), part.size(), 0))) > 0;) {
            answer.append(part.data(), static_cast<std::size_t>(got));
        }
        return answer;
    }
};

/// A request that a proxy passes on gets nothing without the token, for which an input has a `$`.
void read_http(BytesView input) {
    static Page page;
    auto request = std::string{as_text(input)} + "\r\n\r\n";
    const bool by_proxy = input.size() % 2 == 0;
    if (by_proxy) request.insert(request.find('\n') + 1, "Via: 1.1 proxy\r\n");
    if (const auto dollar = request.find('$'); dollar != std::string::npos) request.replace(dollar, 1, token);
    static_cast<void>(page.ask(request));
    const bool may_see = !by_proxy || request.find(token) != std::string::npos;
    require(!page.shown.exchange(false) || may_see, "a stranger without the token sees nothing");
}

std::vector<Bytes> http_requests() {
    return inputs({
        "GET /healthz HTTP/1.0",
        "GET /?token=$ HTTP/1.1",
        "GET /metrics HTTP/1.1\r\nAuthorization: Bearer $",
        "GET /picture HTTP/1.1\r\nCookie: theme=dark; anel_token=$",
        "HEAD /status HTTP/1.1\r\nHost: [::1]:8080",
        "GET / HTTP/1.1\r\nHost: localhost\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate",
    });
}

}  // namespace

Target http_target() { return {"http", read_http, http_requests}; }

}  // namespace anel::fuzz
