// The register is a shared list of a ledger's live nodes and their addresses. ring/ledger implements it with files.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/result.hpp"

namespace anel {

/// The information that a live node publishes about itself.
struct Registration {
    Incarnation incarnation;
    std::string nodes;                       ///< the numeric address of its cluster port, such as "172.18.0.3:6000"
    std::string clients;                     ///< the address of its client port
    std::string key;                         ///< its public CURVE key
    std::string version{};                   ///< its release version
    std::vector<std::uint64_t> protocols{};  ///< the ring protocol versions that it supports
    friend bool operator==(const Registration&, const Registration&) = default;
};
using Registrations = std::map<NodeId, Registration>;

/// The interface through which a node registers itself and discovers other nodes.
class NodeRegister {
public:
    virtual ~NodeRegister() = default;

    /// Reserves a node id for the lifetime of this process. Fails with `id_taken`, `disk_full` or `folder_unusable`.
    /// Also fails with `io_failed` or `sync_failed` if it has to replace the id's file.
    /// @param wanted  the id to reserve, or nullopt for the lowest free id
    virtual Result<NodeId> take_id(std::optional<NodeId> wanted) = 0;
    /// Announces this node to the others. Calling it again has no effect unless an address has changed.
    /// Fails like take_id() if the id was lost or cannot be recorded, or with `modified_externally` if `.anel` is gone.
    virtual Result<void> register_node(const Registration& own) = 0;
    /// Permanently removes this node, so that the others stop waiting for it. Later calls to register_node() are
    /// ignored.
    virtual void deregister() = 0;
    /// Returns true if the given incarnation has called deregister(). This record may be lost when another node reuses
    /// the id.
    [[nodiscard]] virtual bool has_left(NodeId node, Incarnation incarnation) const = 0;

    /// Reloads the list of live nodes, which includes this node.
    virtual const Registrations& refresh() = 0;
    [[nodiscard]] virtual const Registrations& known() const = 0;

    /// Returns a descriptor that becomes readable when a node may have registered or part of the register was deleted.
    /// It is negative if notifications are unsupported, in which case the caller must poll refresh(). register_node()
    /// may replace the descriptor.
    [[nodiscard]] virtual int descriptor() const = 0;
    /// Returns true if the register has changed since the last call.
    [[nodiscard]] virtual bool take_changes() = 0;

    /// Records that this node's ring is working.
    virtual void heartbeat() = 0;
    /// Returns a value that changes whenever any node calls heartbeat().
    [[nodiscard]] virtual std::uint64_t beats() const = 0;
};

}  // namespace anel
