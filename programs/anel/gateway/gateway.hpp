// The gateway's routing, authentication and metrics.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/log_limit.hpp"
#include "common/http/reloaded_file.hpp"
#include "programs/anel/gateway/expander.hpp"
#include "programs/anel/gateway/outbox.hpp"

namespace anel::command {

// The bearer tokens of a gateway. Each line of the token file is `NAME TOKEN`, and a line that begins with # is a
// comment. Errors and log messages never quote the file, because any word in it may be a token.

class Tokens {
public:
    /// Fails with `bad_configuration` if the file is unreadable, contains an invalid line, or has no tokens.
    /// @param name_bytes_max  the longest name that fits in a client id
    static Result<Tokens> load(const std::string& file, std::size_t name_bytes_max);

    /// Returns the token's name, or nullopt if it is unknown. Reloads the file, so changes apply immediately. Invalid
    /// lines are logged and skipped. Fails if the file is unreadable.
    Result<std::optional<std::string>> name_of(std::string_view token);
    [[nodiscard]] bool has_name(const std::string& name) const;

private:
    struct Entry {
        std::string name;
        std::string token;
    };

    Tokens(const std::string& file, std::size_t name_bytes_max) : file_{file}, name_bytes_max_{name_bytes_max} {}
    /// Reloads the file if it has changed, and returns any errors found while doing so.
    [[nodiscard]] std::vector<std::string> reload();
    Result<Entry> parse_line(std::string_view line) const;

    ReloadedFile file_;
    std::size_t name_bytes_max_;
    std::vector<Entry> entries_;
};

struct GatewayOptions {
    std::string bind = "localhost";
    std::uint16_t port = 0;
    HttpOptions http{};              ///< the sockets, the certificate and the body limit; start() sets the rest
    std::optional<Tokens> tokens{};  ///< if unset, only `http.check_peer` limits who can post
    client::Options client{};        ///< passed to Outbox
};

class Gateway {
public:
    /// Listens, and connects to the ring in the background. Fails with `address_in_use` or `bad_configuration`.
    Result<void> start(GatewayOptions options);
    /// Serves until signalled(), and then finishes the pending requests.
    void run();

private:
    struct SenderCounters {
        std::uint64_t messages = 0;  ///< messages that became durable
        Body::Irregular irregular;
        std::map<int, std::uint64_t> refused;  ///< rejected requests by HTTP status
    };

    [[nodiscard]] HttpRoute route(const HttpRequest& request);
    [[nodiscard]] HttpResponse page(const HttpRequest& request);
    [[nodiscard]] bool accepts_upload() const;
    std::expected<std::string, HttpResponse> sender_of(const HttpRequest& request);
    [[nodiscard]] HttpResponse metrics();
    void count_answer(const std::string& address, const std::string& sender, const HttpResponse& answer);
    void count_stored(const PostedRequest& request, std::uint64_t messages);
    void count_failed_handshake(const std::string& address, const std::string& why);
    /// Logs at most one line every ten seconds for each topic.
    void warn(const std::string& topic, const std::string& line);
    void tick();

    std::size_t body_bytes_ = 0;
    std::size_t uploads_bytes_ = 0;  ///< the memory limit for all bodies being received
    std::optional<Tokens> tokens_;
    std::unique_ptr<HttpServer> server_;
    std::optional<Outbox> outbox_;  ///< declared after the server because it holds the server's connections
    std::optional<Expander> expander_;
    std::map<int, std::uint64_t> answers_;  ///< response counts by HTTP status
    std::map<std::string, SenderCounters> senders_;
    std::uint64_t failed_handshakes_ = 0;
    LogLimit log_limit_{std::chrono::seconds{10}};
};

}  // namespace anel::command
