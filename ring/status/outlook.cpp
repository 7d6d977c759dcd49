#include "ring/status/outlook.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace anel {
namespace {

/// While rounds are written, the slowest copy always lacks a few entries.
constexpr std::uint64_t lack_under_load = 100;
/// A ring that forms again on a busy machine may need some seconds.
constexpr unsigned looks_to_blame_links = 3 * Outlook::looks_to_believe;

}  // namespace

void Outlook::saw(const std::optional<LogCopies>& copies) {
    // A leader that is cut off answers for some more seconds.
    const auto heard = copies ? 1 + std::ranges::count(copies->followers, false, &LogCopies::Follower::is_away) : 0;
    if (!copies || std::cmp_less_equal(2 * heard, copies->wanted)) {
        looks_in_vain_ = std::min(looks_in_vain_ + 1, looks_to_believe);
        return;
    }
    looks_in_vain_ = 0;
    const auto usual_lack = copies->last == last_.last ? 0 : lack_under_load;
    auto before = std::exchange(looks_behind_, {});
    for (const auto& follower : copies->followers) {
        if (follower.is_away || follower.lack > usual_lack)
            looks_behind_[follower.server] = before[follower.server] + 1;
    }
    last_ = *copies;
}

void Outlook::saw(const std::map<NodeId, Outsider>& outsiders, const std::string& own_address, bool lacks_ring) {
    auto before = std::exchange(looks_unreached_, {});
    bool all_talk = !outsiders.empty();
    for (const auto& [node, outsider] : outsiders) {
        if (!outsider.answers) looks_unreached_[node] = before[node] + 1;
        all_talk = all_talk && outsider.answers && outsider.reaches_us;
    }
    looks_without_links_ = lacks_ring && all_talk && is_in_touch() ? looks_without_links_ + 1 : 0;
    outsiders_ = outsiders;
    own_address_ = own_address;
}

bool Outlook::is_missing(const LogCopies::Follower& follower) const {
    const auto looks = looks_behind_.find(follower.server);
    return looks != looks_behind_.end() && looks->second >= looks_to_believe;
}

std::size_t Outlook::copies() const {
    if (!is_in_touch() || last_.wanted == 0) return 0;
    const auto current = std::ranges::count_if(last_.followers, [this](const auto& one) { return !is_missing(one); });
    return 1 + static_cast<std::size_t>(current);
}

std::set<NodeId> Outlook::unreached() const {
    std::set<NodeId> nodes;
    for (const auto& [node, looks] : looks_unreached_) {
        if (looks >= looks_to_believe) nodes.insert(node);
    }
    return nodes;
}

std::vector<std::string> Outlook::troubles() const {
    if (!is_in_touch()) {
        return {
            "this machine reaches no majority of the servers (ANEL_LEDGER): start those that are down, and check the "
            "network between it and them"};
    }
    std::vector<std::string> lines;
    add_copy_troubles(lines);
    add_node_troubles(lines);
    return lines;
}

void Outlook::add_copy_troubles(std::vector<std::string>& lines) const {
    const auto count = fmt::format("only {} of {} copies of the log are up to date, so stop no other server", copies(),
                                   copies_wanted());
    for (const auto& follower : last_.followers) {
        if (!is_missing(follower)) continue;
        lines.push_back(fmt::format(
            "{}. The server {} is {}. If its disk was full, make room and restart that server", count, follower.server,
            follower.is_away ? "away: start it, or check its network" : "behind: wait while it catches up"));
    }
    if (last_.followers.size() + 1 < last_.wanted) {
        lines.push_back(count + ". A server was removed from the cluster: add one that has room for the log");
    }
}

void Outlook::add_node_troubles(std::vector<std::string>& lines) const {
    constexpr auto cure =
        "set ANEL_ADVERTISE to an address that the other machines reach, leave ANEL_BIND out or set it to that "
        "address, and restart the node. If the address is right, open its CLUSTER_PORT in the firewall. A machine that "
        "is overloaded looks the same: then take load off it";
    for (const auto node : unreached()) {
        lines.push_back(fmt::format("node {} runs, but cannot be reached at {}, which it announces. On its machine, {}",
                                    node.value, outsiders_.at(node).address, cure));
    }
    if (std::ranges::any_of(outsiders_, [](const auto& one) { return !one.second.reaches_us; })) {
        lines.push_back(
            fmt::format("other nodes cannot reach this one at {}, which it announces. Here, {}", own_address_, cure));
    }
    if (looks_without_links_ >= looks_to_blame_links) {
        lines.emplace_back(
            "the other nodes answer, but no ring forms with this one. If there is a firewall, set ANEL_LINK_PORTS on "
            "all nodes and open those ports; if the machines are far apart, raise ANEL_TOKEN_TIMEOUT_MS");
    }
}

}  // namespace anel
