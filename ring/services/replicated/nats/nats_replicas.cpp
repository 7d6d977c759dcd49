#include "ring/services/replicated/nats/nats_replicas.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace anel {
namespace {

/// Treat a replica as unreachable after this long without a response. The leader polls each replica once a second, but
/// takes much longer to report it as `offline`.
constexpr std::chrono::nanoseconds replica_silent_max = std::chrono::milliseconds{2500};

}  // namespace

std::optional<LogReplicas> log_replicas_of(const nlohmann::json& info) try {
    LogReplicas copies{.wanted = info.at("config").at("num_replicas").get<std::size_t>(),
                       .last = info.at("state").at("last_seq").get<std::uint64_t>(),
                       .replicas = {},
                       .stream = info.at("config").value("name", "")};
    if (copies.wanted == 1) return copies;
    const auto& cluster = info.at("cluster");
    copies.leader = cluster.value("leader", "");
    copies.leader_since = cluster.value("leader_since", "");
    if (copies.leader.empty()) return std::nullopt;
    for (const auto& one : cluster.value("replicas", nlohmann::json::array())) {
        // `active` is 0 for a replica that this leader has never heard from.
        const std::chrono::nanoseconds silent{one.value("active", std::int64_t{0})};
        const bool is_current = one.value("current", false);
        const bool is_unheard = silent > replica_silent_max || (silent.count() == 0 && !is_current);
        copies.replicas.push_back({.server = one.at("name").get<std::string>(),
                                   .is_away = one.value("offline", false) || is_unheard,
                                   .lack = is_current ? 0 : one.value("lag", std::uint64_t{1})});
    }
    return copies;
} catch (const nlohmann::json::exception&) {
    return std::nullopt;
}

}  // namespace anel
