// The replication status of the log. A ring keeps working with a majority of servers, so we must poll to notice a
// missing one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <format>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace anel {

/// The status of the log or the key stream, as reported by its leader.
struct LogReplicas {
    struct Replica {
        std::string server;
        bool is_offline = false;  ///< the leader has not heard from this replica for a few seconds
        std::uint64_t lag = 0;    ///< how many entries the replica is behind
    };
    std::size_t wanted = 0;  ///< the configured number of replicas, including the leader
    std::uint64_t last = 0;  ///< the position of the last entry
    std::vector<Replica> replicas;
    std::string stream{};
    std::string leader{};  ///< the server's name; empty on a standalone server
    std::string leader_since{};

    /// A partitioned leader keeps responding for a while, so check this before trusting it.
    [[nodiscard]] bool has_quorum() const {
        return 2 * (1 + static_cast<std::size_t>(std::ranges::count(replicas, false, &Replica::is_offline))) > wanted;
    }
};

/// What a server in ANEL_LEDGER says when it is asked directly.
struct ServerHealth {
    std::string address;
    bool answers = false;               ///< on its client port, if only with a refusal
    std::string name{};                 ///< empty if its monitoring pages cannot be read
    std::string error{};                ///< from its `/healthz` page
    std::string refusal{};              ///< why the login failed
    std::optional<LogReplicas> keys{};  ///< the key stream's status
    std::string keys_hidden{};          ///< a warning if we may not ask about that stream

    [[nodiscard]] bool accepts_login() const { return answers && refusal.empty(); }
    /// Says why a node cannot fail over to this server, and what to do.
    [[nodiscard]] std::string login_warning() const {
        if (answers) return refusal;
        return std::format(
            "the server at {} does not answer: start it, or check the network. If it has been replaced, "
            "update ANEL_LEDGER and restart the node",
            address);
    }
    /// Quotes `error`, and says what to do.
    [[nodiscard]] std::string warning() const {
        return std::format(
            "the server {} is running, but its /healthz reports \"{}\". If its log shows a disk error, free some space "
            "or fix the disk, and restart that server",
            name, error);
    }
};
/// Takes a few seconds if a server is silent. Call from one thread at a time.
using AskServers = std::function<std::vector<ServerHealth>()>;

/// Waits up to one second. Returns nullopt on timeout or if the log has no leader. Call from one thread at a time.
using AskReplicas = std::function<std::optional<LogReplicas>()>;

}  // namespace anel
