// What a node on a machine of its own concludes from asking the servers and the other nodes. Pure: the HealthMonitor
// asks.
//
// One missing answer means nothing, so a warning needs the same result in several polls in a row. Polls are counted,
// not seconds, so a node that was frozen blames nobody for it. Nothing here changes what the ring does.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ring/core/node_register.hpp"
#include "ring/services/replicated/log_copies.hpp"

namespace anel {

class ClusterHealth {
public:
    static constexpr unsigned polls_before_warning = 3;

    /// What a living node that is not in this node's view has answered.
    struct NodeOutsideView {
        std::string address;     ///< of its cluster port, as it announces it
        bool answers = false;    ///< at that address
        bool reaches_us = true;  ///< false: it reports that it cannot reach this node
    };
    void saw(const std::optional<LogCopies>& copies);
    /// @param own_address  as this node announces it   @param lacks_ring  it refuses clients for that reason
    void saw(const std::map<NodeId, NodeOutsideView>& outsiders, const std::string& own_address, bool lacks_ring);

    /// Each line has a cause and a hint.
    [[nodiscard]] std::vector<std::string> warnings() const;
    /// False: rounds may be decided of which this machine does not hear.
    [[nodiscard]] bool reaches_quorum() const { return failed_polls_ < polls_before_warning; }
    /// The copies of the log that are up to date, as far as this node knows, and how many there should be.
    [[nodiscard]] std::size_t copies() const;
    [[nodiscard]] std::size_t copies_wanted() const { return last_.wanted; }
    /// The living nodes that do not answer at the address that they announce.
    [[nodiscard]] std::set<NodeId> unreached() const;

private:
    [[nodiscard]] bool is_out_of_sync(const LogCopies::Replica& replica) const;
    void add_copy_warnings(std::vector<std::string>& lines) const;
    void add_node_warnings(std::vector<std::string>& lines) const;

    LogCopies last_;  ///< the last answer of a leader that had a majority
    unsigned failed_polls_ = 0;
    std::map<std::string, unsigned> polls_behind_;  ///< by server
    std::map<NodeId, NodeOutsideView> outsiders_;
    std::map<NodeId, unsigned> polls_unreached_;
    unsigned polls_without_links_ = 0;
    std::string own_address_;
};

}  // namespace anel
