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
    using Route = std::variant<HttpAnswer, HttpHandler>;

    [[nodiscard]] Route route(const HttpRequest& request);
    [[nodiscard]] Route route_post(const HttpRequest& request, BodyFormat format, std::string sender);
    [[nodiscard]] tl::expected<std::string, HttpAnswer> sender_of(const HttpRequest& request);
    [[nodiscard]] HttpAnswer readiness();
    [[nodiscard]] HttpAnswer metrics();
    void count_answer(const std::string& address, const HttpAnswer& answer);
    void tick();

    std::optional<Tokens> tokens_;
    std::unique_ptr<HttpServer> server_;
    std::optional<Outbox> outbox_;                                    ///< after the server, whose connections it holds
    std::map<int, std::uint64_t> answers_;                            ///< by status
    std::map<int, std::chrono::steady_clock::time_point> logged_at_;  ///< the last refusal with this status
};

}  // namespace anel::command
