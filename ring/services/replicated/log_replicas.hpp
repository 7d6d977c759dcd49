// The replication status of the log. A ring keeps working with a majority of servers, so we must poll to notice a
// missing one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace anel {

/// The status as reported by the log's leader.
struct LogReplicas {
    struct Replica {
        std::string server;
        bool is_away = false;    ///< the leader has not heard from this replica for a few seconds
        std::uint64_t lack = 0;  ///< how many entries the replica is behind
    };
    std::size_t wanted = 0;  ///< the configured number of replicas, including the leader
    std::uint64_t last = 0;  ///< the position of the last entry
    std::vector<Replica> replicas;
    std::string leader{};  ///< the server's name; empty on a standalone server
    std::string leader_since{};

    /// A partitioned leader keeps responding for a while, so check this before trusting it.
    [[nodiscard]] bool has_quorum() const {
        return 2 * (1 + static_cast<std::size_t>(std::ranges::count(replicas, false, &Replica::is_away))) > wanted;
    }
};

/// Waits up to one second. Returns nullopt on timeout or if the log has no leader. Call from one thread at a time.
using AskReplicas = std::function<std::optional<LogReplicas>()>;

}  // namespace anel
