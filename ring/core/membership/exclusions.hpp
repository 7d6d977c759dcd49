// Which nodes are left out of views for a while, because links with them do not work.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "common/instant.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// What one node remembers of links that failed. Other nodes may know something else. It only limits how often a ring
/// tries what does not work.
///
/// For example, with a timeout of 300 ms: node 3 answers calls, but a firewall blocks its link port for its
/// predecessor. Each view with node 3 fails. After the first failure node 3 is left out for 300 ms, after the next for
/// 600 ms, and so on up to 19 s. Once it has been in a working ring, it begins at 300 ms again.
class Exclusions {
public:
    explicit Exclusions(NodeId self) : self_{self} {}

    /// Leaves the node out for one token timeout. Each time it fails again before it was in a ring, for twice as long,
    /// up to 64 timeouts.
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

    /// Our link to this successor never worked. The successor is to blame, unless we blamed another one since we were
    /// last in a ring. Then the cause is more likely here. @return the node to leave out.
    ///
    /// For example, node 1 cannot reach node 2 and blames it. The next view is without node 2, and node 1 cannot reach
    /// node 3 either. Now node 1 leaves itself out.
    [[nodiscard]] NodeId cause_of_dead_link(NodeId successor) {
        const bool own_fault = accused_ && *accused_ != successor;
        accused_ = own_fault ? std::nullopt : std::optional{successor};
        return own_fault ? self_ : successor;
    }
    void own_links_work() { accused_.reset(); }

    /// Until when this node stays out of rings, because the cause is here; none: it does not.
    [[nodiscard]] std::optional<Instant> keeps_away_until(Instant now) const {
        return has(self_, now) ? std::optional{nodes_.at(self_).until} : std::nullopt;
    }

private:
    struct Exclusion {
        Instant until;
        Duration delay{0};
    };
    NodeId self_;
    std::map<NodeId, Exclusion> nodes_;  ///< may have this node, too
    std::optional<NodeId> accused_;      ///< the node that this one blamed, since it was last in a ring
};

}  // namespace anel
