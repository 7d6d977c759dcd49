// Joins a node's sockets with the register of live nodes, which says where the other nodes are and who may speak as one.
#pragma once

#include <functional>
#include <vector>

#include "ring/core/io.hpp"
#include "ring/core/node_register.hpp"
#include "ring/transport/transport.hpp"

namespace anel {

/// All functions can fail like NodeRegister::register_node().
class RingNetwork {
public:
    /// @param nodes_changed  if set, is called whenever we find that the list of live nodes has changed
    RingNetwork(Transport& transport, NodeRegister& nodes, std::function<void()> nodes_changed = {})
        : transport_{transport}, nodes_{nodes}, nodes_changed_{std::move(nodes_changed)} {}

    /// Returns what the last Transport::wait() brought from other nodes, without the messages from strangers.
    /// @param is_register_ready  true if the register's descriptor is readable
    Result<std::vector<Input>> receive(bool is_register_ready);
    /// Performs an action on a socket or on the register, and ignores any other.
    [[nodiscard]] ActionOutcome perform(const Action& action, Instant now);

    /// Reloads the list of live nodes. We are notified when a node registers, but not when it dies.
    void read_register();
    /// Whether this process was in the register when we last read it.
    [[nodiscard]] bool is_known(NodeId id, Incarnation incarnation) const;

private:
    /// Registers this node so that the others can find it, and then finds them.
    Result<LivingNodes> register_and_read();
    /// Returns true for a control message whose sender is not a live node of this ring.
    [[nodiscard]] bool is_from_stranger(const Input& input);

    Transport& transport_;
    NodeRegister& nodes_;
    std::function<void()> nodes_changed_;
};

}  // namespace anel
