// Temporarily excludes nodes from views when their links fail.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "common/base/instant.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Exponential backoff for nodes whose links have failed. Each node keeps its own list. The lists need not agree, since
/// they only limit how often the ring retries.
///
/// For example, node 3 responds to control messages, but a firewall blocks its link port, so every view that includes
/// it fails. With a 300 ms timeout, node 3 is excluded for 300 ms, then for 600 ms, and so on up to 19 s. The backoff
/// resets once node 3 has joined a working ring.
class Exclusions {
public:
    explicit Exclusions(NodeId self) : self_{self} {}

    /// Excludes the node for one token timeout. The period doubles with each consecutive failure, up to 64 timeouts.
    void add(NodeId node, Instant now, Duration token_timeout) {
        auto& one = nodes_[node];
        one.delay = std::clamp(one.delay * 2, token_timeout, token_timeout * 64);
        one.until = now + one.delay;
    }
    [[nodiscard]] bool has(NodeId node, Instant now) const {
        const auto found = nodes_.find(node);
        return found != nodes_.end() && now < found->second.until;
    }
    void link_works(NodeId node) { nodes_.erase(node); }

    /// Returns the node to exclude when the link to our successor never came up. The first time, this is the successor.
    /// If the link to a different successor also fails before we join a ring, the fault is probably ours, so we exclude
    /// ourselves.
    ///
    /// For example, node 1 cannot reach node 2 and excludes it. In the next view, node 1 cannot reach node 3 either, so
    /// it excludes itself.
    [[nodiscard]] NodeId cause_of_dead_link(NodeId successor) {
        const bool own_fault = accused_ && *accused_ != successor;
        accused_ = own_fault ? std::nullopt : std::optional{successor};
        return own_fault ? self_ : successor;
    }
    void own_links_work() { accused_.reset(); }

    /// If this node has excluded itself, returns when the exclusion expires.
    [[nodiscard]] std::optional<Instant> keeps_away_until(Instant now) const {
        return has(self_, now) ? std::optional{nodes_.at(self_).until} : std::nullopt;
    }

private:
    struct Exclusion {
        Instant until;
        Duration delay{0};
    };
    NodeId self_;
    std::map<NodeId, Exclusion> nodes_;  ///< may include this node
    std::optional<NodeId> accused_;      ///< the successor that we failed to reach; cleared on joining a ring
};

}  // namespace anel
