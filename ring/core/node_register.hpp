// Which nodes are alive, and where: the register that all nodes of a ledger share. ring/ledger has it as files.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "common/result.hpp"

namespace anel {

/// What a living node publishes about itself.
struct Registration {
    Incarnation incarnation;
    std::string nodes;      ///< where other nodes reach it: numeric host and cluster port, "172.18.0.3:6000"
    std::string clients;    ///< where clients reach it
    std::string key;        ///< its public CURVE key
    std::string version{};  ///< of its release
    std::vector<std::uint64_t> protocols{};  ///< the versions of the ring protocol that it speaks
    friend bool operator==(const Registration&, const Registration&) = default;
};
using Registrations = std::map<NodeId, Registration>;

/// The register as one node sees it.
class NodeRegister {
public:
    virtual ~NodeRegister() = default;

    /// Takes an id for as long as this process lives. `id_taken`, `disk_full`, `folder_unusable`.
    /// @param wanted  none: the lowest one that no living node has
    [[nodiscard]] virtual Result<NodeId> take_id(std::optional<NodeId> wanted) = 0;
    /// From now on the other nodes see this one as alive. A second call changes nothing unless an address differs.
    [[nodiscard]] virtual Result<void> register_node(const Registration& own) = 0;
    /// The others need not wait for this node any more. This is for good: a later register_node() does nothing.
    virtual void deregister() = 0;
    /// Whether this incarnation has called deregister(). The next node with its id may erase that.
    [[nodiscard]] virtual bool has_left(NodeId node, Incarnation incarnation) const = 0;

    /// Reads the living nodes again, this one included.
    virtual const Registrations& refresh() = 0;
    [[nodiscard]] virtual const Registrations& known() const = 0;

    /// Becomes readable when another node may have registered, or a part of the register was removed. Negative if the
    /// system has no such notifications; then only refresh() shows changes. register_node() may replace the descriptor.
    [[nodiscard]] virtual int descriptor() const = 0;
    /// Whether something has changed since the last call.
    [[nodiscard]] virtual bool take_changes() = 0;

    /// Records that this node's ring works.
    virtual void heartbeat() = 0;
    /// Changes with each beat of any node.
    [[nodiscard]] virtual std::uint64_t beats() const = 0;
};

}  // namespace anel
