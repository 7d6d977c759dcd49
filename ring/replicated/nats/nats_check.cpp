// Asks the servers of NATS whether they keep what Anel promises.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <httplib.h>

#include <cstdio>
#include <thread>

#include "ring/replicated/nats/nats.hpp"
#include "ring/replicated/nats/nats_text.hpp"
#include "ring/transport/address.hpp"

namespace anel {
namespace {

constexpr int monitoring_port_above = 4000;
constexpr std::pair<int, int> version_least{2, 14};
constexpr auto unless = "or add ?unchecked to ANEL_LEDGER to go without that";

/// "nats://user:password@host:port", the port being 4222 if there is none.
std::optional<Endpoint> endpoint_of(std::string_view server) {
    server.remove_prefix(std::min(server.size(), server.find("://") + 3));
    if (const auto at = server.rfind('@'); at != std::string_view::npos) server.remove_prefix(at + 1);
    auto endpoint = parse_endpoint(server);
    return endpoint ? std::optional{*endpoint} : parse_endpoint(fmt::format("{}:4222", server));
}

/// A server's monitoring data; none: no answer. For a moment after its start, a server leaves out JetStream.
std::optional<ServerFacts> ask(httplib::Client& client) {
    constexpr int tries = 25;
    std::optional<ServerFacts> about;
    for (int asked = 0; asked < tries; ++asked) {
        const auto answer = client.Get("/varz");
        if (!answer || answer->status != 200) return {};
        about = parse_server_facts(answer->body);
        if (!about || about->has_jetstream) break;
        std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
    return about;
}

}  // namespace

Result<std::string> check_nats_servers(const std::vector<std::string>& servers) {
    std::vector<std::string> silent;
    for (const auto& server : servers) {
        const auto endpoint = endpoint_of(server);
        if (!endpoint) {
            const auto all = hide_passwords(fmt::format("{}", fmt::join(servers, ",")));
            return wrong_ledger(fmt::format("{}: each server must be host:port", all));
        }
        httplib::Client client{endpoint->host, endpoint->port + monitoring_port_above};
        client.set_connection_timeout(1);
        client.set_read_timeout(2);
        const auto about = ask(client);
        if (!about) {
            silent.push_back(to_text(*endpoint));
            continue;
        }
        const auto& version = about->version;
        std::pair<int, int> number{};
        std::sscanf(version.c_str(), "%d.%d", &number.first, &number.second);
        if (number < version_least) {
            return wrong_ledger(fmt::format("{} runs nats-server {}: use {}.{} or newer, {}", hide_passwords(server),
                                            version, version_least.first, version_least.second, unless));
        }
        if (!about->syncs_always) {
            return wrong_ledger(
                fmt::format("{} does not sync each write, so a power cut may take acked messages: set "
                            "sync_interval: always in its jetstream block, {}",
                            hide_passwords(server), unless));
        }
    }
    if (silent.size() == servers.size()) {
        return wrong_ledger(
            fmt::format("no server says whether it syncs each write: let them have their monitoring page 4000 ports "
                        "above the port for clients (http: 8222), {}",
                        unless));
    }
    if (servers.size() < nats_servers_least) {
        return wrong_ledger(
            fmt::format("the ledger would be on one disk: name {} servers at least, {}", nats_servers_least, unless));
    }
    if (silent.empty()) return std::string{};
    return fmt::format("no monitoring page says whether these servers sync each write: {}", fmt::join(silent, ", "));
}

}  // namespace anel
