#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <format>
#include <tuple>

#include "common/files/io/folder.hpp"
#include "common/os/address.hpp"
#include "common/text/lines.hpp"
#include "programs/anel/doctor/checks.hpp"
#include "programs/anel/doctor/running.hpp"
#include "programs/anel/status/ask_nodes.hpp"
#include "programs/shared/settings/own_address.hpp"
#include "ring/core/version.hpp"
#include "store/keys/key_files.hpp"

namespace anel::command::doctor {
namespace {

/// Returns the connection error, or an empty string on success. Sends no data, because a cluster port accepts only
/// nodes.
std::string connecting_problem(const std::string& numeric_address, int timeout_ms) {
    const auto endpoint = parse_endpoint(numeric_address);
    if (!endpoint || !is_numeric_host(endpoint->host)) return "no address";
    const int error = try_socket(*endpoint, SOCK_STREAM, [&](int socket, const sockaddr* address, socklen_t length) {
        const timeval timeout{timeout_ms / 1000, timeout_ms % 1000 * 1000};
        (void)::setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
        (void)::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        if (::connect(socket, address, length) != 0) return -1;
        // Wait for the node's greeting, and leave it unread. Closing then resets the connection, and the node does not
        // warn of a client at the wrong port.
        char byte = 0;
        std::ignore = ::recv(socket, &byte, 1, MSG_PEEK);
        return 0;
    });
    return error == 0 ? "" : error == EINPROGRESS ? "no answer" : std::strerror(error);
}

/// @param is_elsewhere  the node uses a different folder, so it may not accept this folder's status key
Finding check_live_node(const std::string& what, const Registration& at, const NodeAnswer& answer, bool is_elsewhere,
                        int timeout_ms) {
    if (const auto problem = connecting_problem(at.nodes, timeout_ms); !problem.empty()) {
        return {Level::fail, what, at.nodes,
                problem +
                    ": it is running, but this machine cannot reach its cluster port (firewall, ANEL_BIND, "
                    "ANEL_ADVERTISE)"};
    }
    if (!answer.status && is_elsewhere) return {Level::ok, what, at.nodes, "can be reached"};
    if (!answer.status && answer.cause != NodeAnswer::Cause::silence)
        return {Level::fail, what, at.clients, answer.problem};
    if (!answer.status) {
        return {Level::fail, what, at.clients,
                "the node is running but does not answer at this address; it may be paused, overloaded, or missing the "
                "ring's secret key"};
    }
    if (const auto& why = answer.status->refuses_because) {
        return {Level::warn, what, at.nodes, std::format("{}, not accepting messages: {}", answer.status->state, *why)};
    }
    return {Level::ok, what, at.nodes, std::format("{}, version {}", answer.status->state, answer.status->version)};
}

/// Checks that the expected number of nodes are running on this data folder.
/// @param expected  the highest ANEL_NODES_EXPECTED among this program and the running nodes
Finding check_node_count(const Settings& settings, std::size_t running, std::size_t expected) {
    if (const auto nodes = Folder::open(settings.data + "/.anel/nodes");
        !nodes && nodes.error().error_number != ENOENT) {
        return {Level::warn, "nodes", settings.data,
                "listing the nodes requires read access to the folder; try anel status"};
    }
    if (expected == 0) {
        return {Level::ok, "nodes", settings.data,
                std::format("{} running; set ANEL_NODES_EXPECTED to detect missing nodes", running)};
    }
    const auto text = std::format("{} of {} running", running, expected);
    if (running >= expected) return {Level::ok, "nodes", settings.data, text};
    return {Level::warn, "nodes", settings.data,
            text + (settings.ledger.empty()
                        ? ": start the others. If they exit immediately, check their logs. If they are already "
                          "running, they use a different data folder"
                        : ": start the others. If they are already running, use anel doctor on their machines")};
}

Finding check_client_port(const NodeAnswer& answer) {
    if (!answer.status) {
        return {
            Level::warn, "clients", answer.address,
            answer.problem +
                (answer.cause != NodeAnswer::Cause::key ? ": start the node, or correct --nodes (ANEL_NODES)" : "")};
    }
    const bool serves = accepts_pushes(answer);
    return {
        serves ? Level::ok : Level::warn, "clients", answer.address,
        std::format("node {} {}", answer.status->node,
                    serves ? "takes messages"
                           : std::format("not accepting messages: {}", answer.status->refuses_because.value_or("-")))};
}

/// Checks that the nodes and this program are from the same build.
Finding check_versions(const std::vector<NodeAnswer>& answers) {
    const auto versions = versions_of(answers);
    if (versions.empty()) return {Level::ok, "versions", "all nodes", version_text()};
    return {Level::warn, "versions", "all nodes", versions + "; finish the upgrade"};
}

/// Reports whether clients need a key, and whether the keys are usable. Returns nullopt if the ledger is missing or
/// unreadable, because check_volume() reports those cases.
std::optional<Finding> check_client_keys(const Settings& settings, const std::string& listens_at) {
    const auto& data = settings.data;
    const auto folders = DataFolder::open(data, Intent::inspect);
    if (!folders || !folders->anel.valid()) return std::nullopt;
    const auto clients = client_files(*folders);
    if (!clients)
        return Finding{Level::warn, "client keys", data, "all clients are rejected: " + clients.error().message()};
    const auto usable = std::ranges::count_if(*clients, [](const auto& file) { return file.rights.has_value(); });
    if (usable < std::ssize(*clients)) {
        return Finding{
            Level::warn, "client keys", data,
            std::format("only {} of {} can be used; see anel key list for details", usable, clients->size())};
    }
    if (usable > 0) {
        return Finding{Level::ok, "client keys", data,
                       std::format("only clients with a key are served; keys: {}", clients->size())};
    }
    if (keys_are_needed(*folders).value_or(true))
        return Finding{Level::warn, "client keys", data, no_client_keys_warning};
    if (!listens_on_network(listens_at))
        return Finding{Level::ok, "client keys", data,
                       "not needed: only local users who may read output.txt are served"};
    return Finding{Level::warn, "client keys", data,
                   settings.allow_anonymous
                       ? "none, and ANEL_ALLOW_ANONYMOUS is on: anyone who can reach the client port can write; create "
                         "a key with anel key new"
                       : "none, so clients on other machines are refused; create a key with anel key new"};
}

/// The advertised address matters only if `bind` is unset.
Result<std::string> advertised_host(const Settings& settings) {
    return settings.advertise.empty() ? "127.0.0.1" : resolve_host(settings.advertise);
}

/// Checks that each of this node's ports is either free or used by a node of the same ring.
/// @param running  the name of that node, if it is already running
Findings check_ports(const Settings& settings, const std::string& listens_at,
                     const std::optional<std::string>& running) {
    Findings findings;
    const auto check = [&](const std::string& what, const std::string& at, std::uint16_t port) {
        if (port == 0) return;  // the node picks a free port
        const auto where = to_text({at, port});
        const auto problem = listening_problem(at, port);
        if (problem.empty()) {
            findings.push_back({Level::ok, what, where, "free"});
        } else if (running) {
            findings.push_back({Level::ok, what, where, *running + " is using it"});
        } else {
            findings.push_back(
                {Level::fail, what, where,
                 std::format("{}: stop the program that uses it (ss -ltnp shows which), or choose another port",
                             problem)});
        }
    };
    check("client port", listens_at, settings.port);
    check("cluster port", listens_at, settings.cluster_port);
    check("http port", settings.http_bind, settings.http_port);
    check("feed port", listens_at, settings.feed_port);
    return findings;
}

Findings check_node(const Settings& settings, const std::optional<std::string>& running) {
    const auto host = advertised_host(settings);
    if (!host) {
        return {{Level::fail, "own name", settings.advertise,
                 host.error().message() + ": correct ANEL_ADVERTISE, or make the name resolvable"}};
    }
    Findings findings;
    if (const auto fits = check_advertise(settings, *host); !fits) {
        findings.push_back({Level::fail, "own name", settings.advertise, fits.error().message()});
    }
    const auto listens_at = bind_host_of(settings, *host);
    findings.append_range(check_ports(settings, listens_at, running));
    if (auto keys = check_client_keys(settings, listens_at)) findings.push_back(std::move(*keys));
    const auto& links = settings.link_ports;
    if (links.first != 0 && links.last - links.first + 1U < link_ports_per_node) {
        findings.push_back({Level::warn, "link ports", std::format("{}-{}", links.first, links.last),
                            std::format("too few, because old links keep their ports for a while; widen "
                                        "ANEL_LINK_PORTS to at least {} ports per node",
                                        link_ports_per_node)});
    }
    return findings;
}

}  // namespace

Findings check_network(const std::vector<Settings>& nodes, const std::vector<std::string>& clients,
                       const StatusAccess& access, int timeout_ms) {
    const auto& settings = nodes.front();
    const auto running = ask_running(settings, timeout_ms);
    const auto& living = running.living;
    // In a multi-machine ring, the node's id and its peers are known only if the local node has responded.
    const bool knows_all = settings.ledger.empty() || running.is_from_own_node;
    const auto name = [&](NodeId node) { return knows_all ? std::format("node {}", node.value) : "this node"; };
    auto findings = check_node(settings, running.own ? std::optional{name(*running.own)} : std::nullopt);
    for (const auto& other : std::span{nodes}.subspan(1)) {
        const bool runs = other.id && living.contains(*other.id);
        const auto user = runs ? std::optional{name(*other.id)} : std::nullopt;
        if (const auto host = advertised_host(other))
            findings.append_range(check_ports(other, bind_host_of(other, *host), user));
    }
    std::uint64_t expected = settings.nodes_expected;
    for (std::size_t index = 0; const auto& [node, at] : living) {
        const auto& answer = running.answers[index++];
        findings.push_back(
            check_live_node(name(node), at, answer, running.is_from_own_node && node != running.own, timeout_ms));
        repeat_warnings(answer, findings);
        if (!answer.status) continue;
        expected = std::max(expected, answer.status->nodes_expected);
    }
    if (knows_all) findings.push_back(check_node_count(settings, living.size(), expected));
    if (!living.empty()) findings.push_back(check_versions(running.answers));
    for (const auto& answer : ask_all(clients, timeout_ms, access)) {
        findings.push_back(check_client_port(answer));
        repeat_warnings(answer, findings);
    }
    return findings;
}

}  // namespace anel::command::doctor
