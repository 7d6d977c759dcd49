// Finds out whether a server can reach the leaders of a ledger's streams.
//
// Pings cannot show this, because a server that is cut off from its cluster still answers them. If it was the leader, it
// even goes on responding as the leader for up to 20 s (seen with nats-server 2.15.1).
#pragma once

#include <map>
#include <mutex>

#include "store/replication/nats/nats_socket.hpp"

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

/// The latest responses about the two streams, through each server. Several parts of a node need them every second, and
/// only the first has to ask. Use them only for monitoring, because they may be out of date. Thread-safe.
class RecentAnswers {
public:
    void put(const std::string& server, const std::string& subject, NatsQueue::Time asked_at,
             const JetStreamAnswer& answer);
    [[nodiscard]] std::optional<JetStreamAnswer> get(const std::string& server, const std::string& subject);

private:
    std::mutex mutex_;
    std::map<std::pair<std::string, std::string>, std::pair<NatsQueue::Time, JetStreamAnswer>> answers_;
};

[[nodiscard]] std::string log_info_subject(const EngineAddress& address);
[[nodiscard]] std::string key_read_subject(const EngineAddress& address);

class NatsProbe {
public:
    /// Sends the requests that `recent` cannot answer, without waiting.
    NatsProbe(NatsSocket& socket, const EngineAddress& address, RecentAnswers& recent);
    /// Waits for the responses. Call this only once.
    [[nodiscard]] NatsReach result(NatsQueue::Time until);

private:
    using Response = std::function<std::optional<JetStreamAnswer>(NatsQueue::Time until)>;
    [[nodiscard]] static Response ask(NatsSocket& socket, const NatsOutgoing& request, RecentAnswers& recent);

    Response log_;
    Response keys_;
};

/// Probes two servers at the same moment, and returns whether `other` reaches a leader that `current` does not.
/// @param timeout  for the responses of `other`. Those of `current` may take as long again.
[[nodiscard]] bool reaches_more(NatsSocket& other, NatsSocket& current, const EngineAddress& address,
                                std::chrono::milliseconds timeout);

}  // namespace anel
