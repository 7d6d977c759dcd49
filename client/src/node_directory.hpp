// Ties the client of an `anel` command to the ring of one data folder. The library itself knows nothing of data folders.
#pragma once

#include <string>
#include <vector>

#include "anel/ids.hpp"

namespace anel::client {

/// If Options::nodes contains name(), that entry works like a host name: each time the client tries it, it connects to
/// one of the nodes that are running at that moment. All functions are thread-safe.
class NodeDirectory {
public:
    virtual ~NodeDirectory() = default;

    [[nodiscard]] virtual std::string name() const = 0;
    /// Returns the client addresses of the running nodes.
    [[nodiscard]] virtual std::vector<std::string> nodes() const = 0;
    /// Whether a node with this ledger belongs to another ring. An address alone proves nothing, because another ring
    /// may have taken over the port, or may use the same address in another network namespace.
    [[nodiscard]] virtual bool is_foreign(LedgerId ledger) const = 0;
};

}  // namespace anel::client
