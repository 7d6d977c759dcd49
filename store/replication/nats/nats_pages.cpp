#include "store/replication/nats/nats_pages.hpp"

#include <format>

#include "common/base/try.hpp"
#include "store/replication/nats/nats_connection.hpp"

namespace anel {
namespace {

std::unexpected<Error> unknown_facts(const Endpoint& at, std::string_view why) {
    return failure(ErrorCode::unreachable, std::format("{}: {}", to_text(at), why));
}

Endpoint monitoring_port_of(const Endpoint& server) {
    constexpr int above_client_port = 4000;
    return {server.host, static_cast<std::uint16_t>(server.port + above_client_port)};
}

}  // namespace

Result<ServerFacts> NatsPages::facts_of(const Endpoint& server) {
    const auto at = monitoring_port_of(server);
    const auto jsz = ANEL_TRY(get(at, "/jsz"));
    const auto varz = ANEL_TRY(get(at, "/varz"));
    if (field_of_page(varz, "version").empty()) return unknown_facts(at, "this is not a nats-server monitoring page");
    const auto facts = parse_server_facts(varz, jsz);
    if (!facts) return unknown_facts(at, "JetStream is not running there");
    return *facts;
}

std::optional<std::string> NatsPages::greeting_of(const Endpoint& server) const {
    // A server with TLS logs an error if a client leaves in silence, but not after an unfinished command.
    return read_greeting(server, "INFO", "CONNECT ", timeout());
}

std::chrono::milliseconds NatsPages::timeout() const { return std::chrono::seconds{2} + connection_.extra_time(); }

ServerHealth NatsPages::health_of(const Endpoint& server) {
    const auto at = monitoring_port_of(server);
    const auto name = field_of_page(get(at, "/varz").value_or(""), "server_name");
    if (name.empty()) return {to_text(server)};
    const auto health = fetch(at, "/healthz");
    return {to_text(server), true, name, health ? field_of_page(health->body, "error") : ""};
}

Result<std::string> NatsPages::get(const Endpoint& at, const char* path) {
    auto answer = ANEL_TRY(fetch(at, path));
    if (answer.status != 200) return unknown_facts(at, std::format("status {}", answer.status));
    return std::move(answer.body);
}

/// Tries HTTP first, and switches to HTTPS if the server responds with 400. We remember which
/// ports need HTTPS, because the server logs every failed attempt.
Result<HttpResponse> NatsPages::fetch(const Endpoint& at, const char* path) {
    std::unique_lock lock{mutex_};
    auto scheme = with_tls_.erase(to_text(at)) > 0 ? HttpScheme::https : HttpScheme::http;
    lock.unlock();
    auto answer = http_.get(scheme, at, path, timeout());
    if (scheme == HttpScheme::http && answer && answer->status == 400) {
        scheme = HttpScheme::https;
        answer = http_.get(scheme, at, path, timeout());
    }
    if (!answer) return unknown_facts(at, answer.error().cause);
    lock.lock();
    if (scheme == HttpScheme::https) with_tls_.insert(to_text(at));
    return answer;
}

}  // namespace anel
