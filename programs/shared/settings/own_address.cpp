#include "programs/shared/settings/own_address.hpp"

#include <format>
#include <string_view>

#include "ring/transport/own_host.hpp"
#include "store/replication/engine_address.hpp"

namespace anel {
namespace {

/// Extracts the host, for example "b" from "nats://me:secret@b:4222".
std::string host_of_server(std::string_view server) {
    server = without_login(server);
    if (server.starts_with('[')) return std::string{server.substr(1, server.find(']') - 1)};
    return std::string{server.substr(0, server.find(':'))};
}

bool listens_at(const std::string& bind, const std::string& host) {
    if (is_any_host(bind)) return bind != "0.0.0.0" || !is_ipv6(host);
    if (bind == "localhost") return host == "127.0.0.1" || host == "::1";
    return resolve_host(bind) == host || (listens_on_network(bind) && !is_of_this_machine(host));
}

}  // namespace

std::string landmark_of(const Settings& settings) {
    std::string on_this_machine;
    for (const auto& server : parse_engine_address(settings.ledger).value_or(EngineAddress{}).servers) {
        const auto host = resolve_host(host_of_server(server));
        if (!host || is_loopback(*host) || (settings.bind == "0.0.0.0" && is_ipv6(*host))) continue;
        if (is_of_this_machine(*host)) on_this_machine = *host;
        else if (address_towards(*host)) return *host;
    }
    return on_this_machine;
}

Result<void> check_advertise(const Settings& settings, const std::string& own_host) {
    if (settings.advertise.empty() || settings.bind.empty() || listens_at(settings.bind, own_host)) return {};
    return failure(
        ErrorCode::bad_configuration,
        std::format("advertise (ANEL_ADVERTISE) = {}: other nodes would connect to {}, but this node listens on {} "
                    "only; use the same address as ANEL_BIND, or unset one of the two settings",
                    settings.advertise, own_host, settings.bind));
}

std::string host_nearby(const std::string& bind_host) {
    return is_any_host(bind_host) || bind_host == "localhost" ? "127.0.0.1" : bind_host;
}

}  // namespace anel
