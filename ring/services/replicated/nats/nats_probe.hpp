// Finds out whether a server can reach the leaders of a ledger's streams.
//
// Pings cannot show this, because a server that is cut off from its cluster still answers them. If it was the leader, it
// even goes on responding as the leader for up to 20 s (seen with nats-server 2.15.1).
#pragma once

#include "ring/services/replicated/nats/nats_socket.hpp"

namespace anel {

/// What one server can reach.
struct NatsReach {
    /// Identifies the log's leader and its term. It is empty if there is no leader, and unset if there was no response.
    std::optional<std::string> leader;
    bool log = false;   ///< the leader is in contact with a majority, or the cluster confirms that there is no log
    bool keys = false;  ///< the same for the key stream, except that its majority is not checked

    /// A slow leader looks the same through every server, so slowness never makes one server better than another.
    [[nodiscard]] bool is_better_than(const NatsReach& other) const {
        const bool has_same_leader = leader == other.leader && leader != "";
        return log && ((!other.log && !has_same_leader) || (keys && !other.keys));
    }
};

class NatsProbe {
public:
    /// Sends the requests without waiting.
    NatsProbe(NatsSocket& socket, const EngineAddress& address);
    /// Waits for the responses. Call this only once.
    [[nodiscard]] NatsReach result(NatsQueue::Time until);

private:
    std::shared_ptr<NatsQueue> log_;
    std::shared_ptr<NatsQueue> keys_;
};

/// Probes two servers at the same moment, and returns whether `other` reaches a leader that `current` does not.
/// @param timeout  for the responses of `other`. Those of `current` may take as long again.
[[nodiscard]] bool reaches_more(NatsSocket& other, NatsSocket& current, const EngineAddress& address,
                                std::chrono::milliseconds timeout);

}  // namespace anel
