// Fuzzes a node's real HTTP server on the loopback interface, and the gateway's splitting of request bodies.
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <nlohmann/json.hpp>

#include "common/base/descriptor.hpp"
#include "common/text/encoding.hpp"
#include "common/text/escape.hpp"
#include "programs/anel/gateway/body.hpp"
#include "programs/aneld/page/page_server.hpp"
#include "tests/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

const std::string token = "4f1c9a0b7d2e4f1c9a0b7d2e4f1c9a0b";

struct Page {
    RefusalLog refusals;
    std::atomic<bool> shown{false};  ///< something was asked for that needs the token
    std::uint16_t port = 9000;
    std::unique_ptr<PageServer> server;

    Page() {
        while (!server) {
            require(++port < 9100, "a port is free");
            auto started =
                PageServer::start({"127.0.0.1"}, port, token, refusals, [this](std::string_view path, MessageText) {
                    if (path != "/healthz" && path != "/readyz") shown = true;
                    return HttpResponse{};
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
        shutdown(client.get(), SHUT_WR);  // or the server may wait for a body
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

std::optional<std::vector<std::string>> messages_of_body(const std::string& text, command::BodyFormat format,
                                                         std::size_t bytes_max) {
    auto body = command::Body::parse(text, std::move(format), bytes_max);
    if (!body) return std::nullopt;
    std::vector<std::string> messages;
    while (!body->is_taken()) {
        const auto batch = body->take(SIZE_MAX);
        for (const auto one : batch->messages) messages.emplace_back(one);
    }
    return messages;
}

/// Without its whitespace and brackets, a body that is accepted must be its messages. nlohmann's parser is the judge of
/// what is valid, except where it refuses more than the grammar does: huge numbers, lone surrogates and invalid UTF-8.
void read_body(BytesView input) {
    using Split = command::BodyFormat::Split;
    constexpr std::size_t bytes_max = 65'536;
    const std::string body{as_text(input)};
    for (const auto compression : {command::Compression::gzip, command::Compression::zstd}) {
        const auto expanded = command::Body::parse(body, {.compression = compression}, bytes_max);
        require(!expanded || expanded->bytes() <= bytes_max, "compressed data stays within the limit");
    }
    if (const auto lines = messages_of_body(body, {Split::lines}, bytes_max)) {
        std::string joined;
        for (const auto& line : *lines) joined.append(line).push_back('\n');
        const bool is_clean = body.find_first_of("\r\xef\xfe\xff") == body.npos;
        require(joined == body || joined == body + "\n" || !is_clean || body.find(piece_mark_prefix) != body.npos,
                "the lines are the body");
    }
    const auto parsed = nlohmann::json::parse(body, nullptr, false);
    const bool is_plain = body.find('\0') == body.npos && !body.starts_with('\xef');  // nlohmann skips these
    for (const std::string key : {"", "items"}) {
        const auto split = messages_of_body(body, {Split::array, key}, bytes_max);
        const auto* array = key.empty() ? &parsed : parsed.contains(key) ? &parsed.at(key) : nullptr;
        require(split || !key.empty() || !parsed.is_array() || !is_plain, "a valid array is accepted");
        if (!split || Utf16Decoder::for_input(body)) continue;
        for (const auto& one : *split) require(one.find('\n') == one.npos, "an element is one line");
        if (parsed.is_discarded()) {
            const bool has_control =
                std::ranges::any_of(body, [](char byte) { return (byte & 0xe0) == 0 && byte != '\n'; });
            require(has_control || body.find_first_of("NIeE\\") != body.npos || body.size() > 300 || !is_utf8(body),
                    "invalid JSON is refused");
        } else {
            auto elements = nlohmann::json::array();
            for (const auto& one : *split) elements.push_back(nlohmann::json::parse(one));
            require(array != nullptr && elements == *array, "the messages are the elements");
        }
    }
}

std::vector<Bytes> bodies() {
    using namespace std::string_view_literals;
    return inputs({
        "one\r\n\nthree",
        R"([1.5e3, "a \" \u00e3", {"b": [true, null]}, []])",
        "{\n \"kind\": \"list\",\n \"items\": [ {\"a\": -0} ]\n}\n",
        "\x1f\x8b\x08\0\0\0\0\0\0\x03\x4b\x04\0\x43\xbe\xb7\xe8\x01\0\0\0"sv,  // "a"
    });
}

}  // namespace

std::vector<Target> http_targets() { return {{"http", read_http, http_requests}, {"body", read_body, bodies}}; }

}  // namespace anel::fuzz
