// Chooses the member that this node recommends to clients as the token holder (docs/internals/decisions/0041). A client at the
// holder saves a wake and a notice per round. A wrong choice is safe, because every node accepts messages.
//
// For example, nodes 1, 2 and 3 have busy clients and take turns writing. All three recommend the coordinator, node 0,
// so the clients reconnect to node 0, which then keeps the token. If node 2 keeps the token instead, nodes 1 and 3
// start recommending it after 50 ms.
#pragma once

#include <chrono>
#include <optional>

#include "anel/ids.hpp"
#include "common/base/instant.hpp"

namespace anel {

class HolderHint {
public:
    /// A member is recommended once it has been the only writer for this long.
    static constexpr Duration settled_after = std::chrono::milliseconds{50};

    /// Resets the hint at the start of an epoch.
    void begin(NodeId coordinator) {
        named_ = coordinator;
        writer_.reset();
    }
    /// Records that this node has applied a round from `writer`.
    void round_of(NodeId writer, Instant now) {
        if (writer_ != writer) since_ = now;
        writer_ = writer;
        if (now >= since_ + settled_after) named_ = writer;
    }
    /// Returns the node to redirect clients to. Returns nullopt if `self` is the recommended node or may have just
    /// received the token.
    [[nodiscard]] std::optional<NodeId> for_clients_of(NodeId self) const {
        if (!writer_ || writer_ == self || named_ == self) return std::nullopt;
        return named_;
    }

private:
    NodeId named_;
    std::optional<NodeId> writer_;  ///< the writer of the last round
    Instant since_;                 ///< when `writer_` last changed
};

}  // namespace anel
