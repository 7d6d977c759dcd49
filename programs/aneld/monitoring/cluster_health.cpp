#include "programs/aneld/monitoring/cluster_health.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "common/text/concat.hpp"

namespace anel {
namespace {

/// Tolerate this much lag, because the slowest replica is always a few entries behind under load.
constexpr std::uint64_t lag_under_load = 100;
/// Wait longer before warning that the ring cannot form, because forming it can take several seconds on a busy machine.
constexpr unsigned polls_before_link_warning = 3 * ClusterHealth::polls_before_warning;

}  // namespace

void ClusterHealth::Stream::observe(const std::optional<LogReplicas>& status) {
    const bool has_grown = status && std::exchange(last_position, status->last) < status->last;
    if (!status || !status->has_quorum()) {
        // A leader hears from no replica during a slow sync, but the stream cannot grow without a majority.
        failed_polls = has_grown ? 0 : std::min(failed_polls + 1, polls_before_warning);
        return;
    }
    failed_polls = 0;
    const auto usual_lag = status->last == last.last ? 0 : lag_under_load;
    auto before = std::exchange(polls_behind, {});
    for (const auto& replica : status->replicas) {
        if (replica.is_offline || replica.lag > usual_lag) polls_behind[replica.server] = before[replica.server] + 1;
    }
    last = *status;
}

bool ClusterHealth::Stream::is_out_of_sync(const std::string& server) const {
    const auto polls = polls_behind.find(server);
    return polls != polls_behind.end() && polls->second >= polls_before_warning;
}

std::size_t ClusterHealth::Stream::copies() const {
    if (!has_leader() || last.wanted == 0) return 0;
    const auto current =
        std::ranges::count_if(last.replicas, [this](const auto& one) { return !is_out_of_sync(one.server); });
    return 1 + static_cast<std::size_t>(current);
}

void ClusterHealth::observe(const std::optional<LogReplicas>& copies) {
    if (!log_.is_suspect() && keys_.polls_behind.empty()) {
        for (auto& server : servers_) server.error.clear();  // it must not be blamed for the next problem
    }
    log_.observe(copies);
}

void ClusterHealth::observe(const std::vector<ServerHealth>& servers) {
    servers_ = servers;
    auto before = std::exchange(failed_logins_, {});
    std::optional<LogReplicas> keys;
    bool has_asked = false;
    for (const auto& server : servers) {
        if (!server.accepts_login()) failed_logins_[server.address] = before[server.address] + 1;
        else if (server.keys_hidden.empty()) has_asked = true;
        if (server.keys && !(keys && keys->has_quorum())) keys = server.keys;
    }
    if (has_asked) keys_.observe(keys);
    else keys_ = {};
}

bool ClusterHealth::suspects_servers() const {
    return log_.is_suspect() || keys_.is_suspect() || has_fewer_key_replicas() || !failed_logins_.empty();
}

void ClusterHealth::observe(Round durable) {
    if (std::exchange(durable_, durable) < durable) log_.failed_polls = 0;
}

void ClusterHealth::observe(const std::map<NodeId, NodeOutsideView>& outsiders, const std::set<NodeId>& unheard,
                            const std::string& own_address, bool lacks_ring) {
    std::erase_if(polls_unheard_, [&](const auto& one) { return !unheard.contains(one.first); });
    for (const auto node : unheard) ++polls_unheard_[node];
    auto before = std::exchange(polls_unreached_, {});
    bool all_reachable = !outsiders.empty() && unheard.empty();
    for (const auto& [node, outsider] : outsiders) {
        if (!outsider.answers) polls_unreached_[node] = before[node] + 1;
        all_reachable = all_reachable && outsider.answers && outsider.reaches_us;
    }
    polls_without_links_ = lacks_ring && all_reachable && reaches_quorum() ? polls_without_links_ + 1 : 0;
    outsiders_ = outsiders;
    own_address_ = own_address;
}

std::set<NodeId> ClusterHealth::unreached() const {
    std::set<NodeId> nodes;
    for (const auto& [node, polls] : polls_unreached_) {
        if (polls >= polls_before_warning) nodes.insert(node);
    }
    return nodes;
}

std::vector<std::string> ClusterHealth::warnings() const {
    auto lines = server_errors();
    if (reaches_quorum()) {
        const auto quotes = lines.size();
        add_copy_warnings(log_, "the log", lines);
        if (lines.size() == quotes) add_failover_warnings(lines);  // otherwise, they would name the same server again
        add_node_warnings(lines);
    } else {
        lines.push_back(quorum_warning());
    }
    return lines;
}

std::vector<std::string> ClusterHealth::server_errors() const {
    std::vector<std::string> lines;
    for (const auto& server : servers_) {
        if (!server.error.empty() &&
            (!reaches_quorum() || log_.is_out_of_sync(server.name) || keys_.is_out_of_sync(server.name)))
            lines.push_back(server.warning());
    }
    return lines;
}

std::string ClusterHealth::slow_leader_text() const {
    if (log_.last.leader.empty()) return "the NATS server is slow to store rounds. Check its disk and the network";
    if (!reaches_quorum())
        return std::format("the NATS servers are slow or unavailable. Their last leader was {}", log_.last.leader);
    return std::format(
        "the NATS leader, {}, is slow to store rounds. Check the servers' disks and the network. If only the leader is "
        "slow, run nats stream cluster step-down {}",
        log_.last.leader, log_.last.stream);
}

std::vector<std::string> ClusterHealth::silent_servers() const {
    std::vector<std::string> addresses;
    for (const auto& server : servers_) {
        if (!server.answers) addresses.push_back(server.address);
    }
    return addresses;
}

std::string ClusterHealth::quorum_warning() const {
    const auto silent = silent_servers();
    const auto leader = log_.last.leader.empty() ? "" : std::format(" (the last one was {})", log_.last.leader);
    return std::format(
        "this node cannot find a working leader among the servers of ANEL_LEDGER{}{}", leader,
        silent.empty()
            ? ": if this lasts longer than a leader election, check the servers' disks and the network between them"
            : std::format(", and cannot reach {}: start any server that is down, and check the network",
                          join(silent, ", ")));
}

std::string_view ClusterHealth::state_of(const Stream& stream, const LogReplicas::Replica& replica) const {
    if (!replica.is_offline) return "behind: wait for it to catch up, and check its disk if it does not";
    // A silent server cannot tell us its name, so check that there is one for each replica that is unaccounted for.
    const auto is_missing = [&](const LogReplicas::Replica& one) {
        return one.is_offline && std::ranges::count(servers_, one.server, &ServerHealth::name) == 0;
    };
    if (is_missing(replica) && std::ssize(silent_servers()) >= std::ranges::count_if(stream.last.replicas, is_missing))
        return "unreachable: start it, or check its network";
    return "not replicating: check its log, its disk and its connections to the other servers";
}

void ClusterHealth::add_copy_warnings(const Stream& stream, std::string_view name,
                                      std::vector<std::string>& lines) const {
    const auto count = std::format("only {} of {} replicas of {} are up to date, so do not stop another server",
                                   stream.copies(), stream.last.wanted, name);
    for (const auto& replica : stream.last.replicas) {
        if (stream.is_out_of_sync(replica.server))
            lines.push_back(std::format("{}. The server {} is {}", count, replica.server, state_of(stream, replica)));
    }
    if (stream.lacks_server())
        lines.push_back(count + ". A server was removed from the cluster: add one that has free space for the log");
}

void ClusterHealth::add_failover_warnings(std::vector<std::string>& lines) const {
    if (keys_.has_leader()) add_copy_warnings(keys_, "the key stream " + keys_.last.stream, lines);
    else
        lines.emplace_back(
            "the key stream has no working leader, and nodes reject all clients after 30 s without one: start any "
            "server that is down, and check the servers' disks");
    if (has_fewer_key_replicas()) {
        lines.push_back(
            std::format("the key stream has fewer replicas than the log, and the ring needs both: run nats stream edit "
                        "{} --replicas {}",
                        keys_.last.stream, copies_wanted()));
    }
    for (const auto& server : servers_) {
        if (!server.accepts_login() && failed_logins_.at(server.address) >= polls_before_warning)
            lines.push_back(server.login_warning());
    }
    if (!servers_.empty() && !servers_.front().keys_hidden.empty()) lines.push_back(servers_.front().keys_hidden);
}

void ClusterHealth::add_node_warnings(std::vector<std::string>& lines) const {
    constexpr auto hint =
        "set ANEL_ADVERTISE to an address that the other machines can reach, unset ANEL_BIND or set it to that "
        "address, and restart the node. If the address is right, open its CLUSTER_PORT in the firewall. An overloaded "
        "machine can also cause this warning";
    for (const auto node : unreached()) {
        lines.push_back(
            std::format("node {} is running, but cannot be reached at {}, its advertised address. On its machine, {}",
                        node.value, outsiders_.at(node).address, hint));
    }
    if (std::ranges::any_of(outsiders_, [](const auto& one) { return !one.second.reaches_us; })) {
        lines.push_back(
            std::format("other nodes cannot reach this one at {}, its advertised address. On this machine, {}",
                        own_address_, hint));
    }
    for (const auto& [node, polls] : polls_unheard_) {
        if (polls < polls_before_warning) continue;
        lines.push_back(
            std::format("this node receives no heartbeats from node {} through the NATS servers. If that node is "
                        "running, check its connection to them, and that each server has a route to every other one",
                        node.value));
    }
    if (polls_without_links_ >= polls_before_link_warning) {
        lines.emplace_back(
            "the other nodes respond, but this node cannot form a ring with them. If there is a firewall, set "
            "ANEL_LINK_PORTS on all nodes and open those ports; if the machines are far apart, raise "
            "ANEL_TOKEN_TIMEOUT_MS");
    }
}

}  // namespace anel
