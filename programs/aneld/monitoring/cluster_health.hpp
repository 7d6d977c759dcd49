// Derives warnings about the NATS servers and peer nodes of a multi-machine ring. HealthMonitor does the polling; this
// class performs no I/O, and does not affect the ring's behavior.
//
// A problem must persist for several consecutive polls to raise a warning. We count polls instead of seconds, so that a
// node that resumes after a pause does not wrongly report its peers as unreachable.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ring/core/node_register.hpp"
#include "store/replication/log_replicas.hpp"

namespace anel {

class ClusterHealth {
public:
    static constexpr unsigned polls_before_warning = 3;

    /// The result of polling a running node that is not in this node's view.
    struct NodeOutsideView {
        std::string address;     ///< its advertised cluster address
        bool answers = false;    ///< whether it responds at that address
        bool reaches_us = true;  ///< false if it reports that it cannot reach this node
    };
    void observe(const std::optional<LogReplicas>& copies);
    /// A new durable round proves that there is a working leader, even if it is too slow to answer our poll.
    void observe(Round durable);
    /// Whether the last poll found a problem that the servers themselves might explain.
    [[nodiscard]] bool suspects_servers() const;
    void observe(const std::vector<ServerHealth>& servers);
    /// @param unheard  nodes that are missing from our register, although they are members or an outsider lists them
    /// @param own_address  this node's advertised address
    /// @param lacks_ring  whether this node is rejecting clients because it is not in a ring
    void observe(const std::map<NodeId, NodeOutsideView>& outsiders, const std::set<NodeId>& unheard,
                 const std::string& own_address, bool lacks_ring);

    /// Each warning describes a problem and suggests a fix.
    [[nodiscard]] std::vector<std::string> warnings() const;
    /// Returns only the warnings that quote a server.
    [[nodiscard]] std::vector<std::string> server_errors() const;
    /// Names the leader as the cause of slow appends, and suggests a fix.
    [[nodiscard]] std::string slow_leader_text() const;
    /// If this returns false, other machines may be writing rounds that this machine cannot see.
    [[nodiscard]] bool reaches_quorum() const { return log_.has_leader(); }
    /// Returns the number of log replicas that are known to be up to date.
    [[nodiscard]] std::size_t copies() const { return log_.copies(); }
    [[nodiscard]] std::size_t copies_wanted() const { return log_.last.wanted; }
    /// Returns the running nodes that do not respond at their advertised addresses.
    [[nodiscard]] std::set<NodeId> unreached() const;

private:
    /// The replicas of one stream, over the last few polls.
    struct Stream {
        LogReplicas last;  ///< the latest status from a leader that could reach a majority of the servers
        unsigned failed_polls = 0;
        std::uint64_t last_position = 0;  ///< the end of the stream according to any leader
        /// The number of consecutive polls in which each server was lagging or unreachable.
        std::map<std::string, unsigned> polls_behind;

        void observe(const std::optional<LogReplicas>& status);
        [[nodiscard]] bool has_leader() const { return failed_polls < polls_before_warning; }
        [[nodiscard]] bool is_suspect() const { return failed_polls > 0 || !polls_behind.empty() || lacks_server(); }
        [[nodiscard]] bool lacks_server() const { return last.replicas.size() + 1 < last.wanted; }
        [[nodiscard]] bool is_out_of_sync(const std::string& server) const;
        [[nodiscard]] std::size_t copies() const;
    };

    [[nodiscard]] bool has_fewer_key_replicas() const {
        return keys_.last.wanted != 0 && keys_.last.wanted < copies_wanted();
    }
    [[nodiscard]] std::vector<std::string> silent_servers() const;
    [[nodiscard]] std::string quorum_warning() const;
    [[nodiscard]] std::string_view state_of(const Stream& stream, const LogReplicas::Replica& replica) const;
    void add_copy_warnings(const Stream& stream, std::string_view name, std::vector<std::string>& lines) const;
    void add_failover_warnings(std::vector<std::string>& lines) const;
    void add_node_warnings(std::vector<std::string>& lines) const;

    Stream log_;
    Stream keys_;
    Round durable_;
    std::vector<ServerHealth> servers_;
    std::map<std::string, unsigned> failed_logins_;  ///< consecutive ones, by address
    std::map<NodeId, NodeOutsideView> outsiders_;
    std::map<NodeId, unsigned> polls_unreached_;
    std::map<NodeId, unsigned> polls_unheard_;
    unsigned polls_without_links_ = 0;
    std::string own_address_;
};

}  // namespace anel
