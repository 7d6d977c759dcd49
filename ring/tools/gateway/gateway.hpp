// The URLs of a gateway, who may use them, and its metrics (docs/decisions/0063).
#pragma once

#include "ring/tools/gateway/outbox.hpp"
#include "ring/tools/gateway/tokens.hpp"

namespace anel::command {

/// The sender of a gateway that has no tokens.
inline constexpr const char* anonymous_sender = "anonymous";

struct GatewayOptions {
    std::string bind = "localhost";
    std::uint16_t port = 0;
    std::vector<int> sockets{};  ///< that already listen; they replace `bind` and `port`
    std::string certificate_file{};
    std::string private_key_file{};
    std::size_t body_bytes = 0;
    std::optional<Tokens> tokens{};  ///< none: anybody may post
    client::Options client{};        ///< as for an Outbox
};

class Gateway {
public:
    /// Listens, and connects to the ring in the background. `address_in_use`, `bad_configuration`.
    [[nodiscard]] Result<void> start(GatewayOptions options);
    /// Serves until signalled(), and then until every request that it holds has its answer.
    void run();

private:
    struct SenderCounters {
        std::uint64_t messages = 0;  ///< durable
        Body::Irregular irregular;
        std::map<int, std::uint64_t> refused;  ///< requests, by status
    };

    [[nodiscard]] HttpRoute route(const HttpRequest& request);
    [[nodiscard]] HttpAnswer page(const HttpRequest& request);
    [[nodiscard]] HttpHandler handler_of(const HttpRequest& request, BodyFormat format, std::string sender);
    [[nodiscard]] bool accepts_upload(const std::string& sender) const;
    [[nodiscard]] tl::expected<std::string, HttpAnswer> sender_of(const HttpRequest& request);
    [[nodiscard]] HttpAnswer readiness();
    [[nodiscard]] HttpAnswer metrics();
    void count_answer(const std::string& address, const std::string& sender, const HttpAnswer& answer);
    void count_stored(const PostedRequest& request, std::uint64_t messages);
    void count_failed_handshake(const std::string& address, const std::string& why);
    /// Logs at most one line in ten seconds for each topic.
    void warn(const std::string& topic, const std::string& line);
    void tick();

    std::size_t body_bytes_ = 0;
    std::size_t uploads_bytes_ = 0;  ///< for all bodies that are being received
    std::optional<Tokens> tokens_;
    std::unique_ptr<HttpServer> server_;
    std::optional<Outbox> outbox_;          ///< after the server, whose connections it holds
    std::map<int, std::uint64_t> answers_;  ///< by status
    std::map<std::string, SenderCounters> senders_;
    std::uint64_t failed_handshakes_ = 0;
    std::map<std::string, std::chrono::steady_clock::time_point> logged_at_;  ///< by topic
};

}  // namespace anel::command
