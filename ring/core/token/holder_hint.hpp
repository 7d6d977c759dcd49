// Which member this node names to its busy clients as the holder (docs/decisions/0041). It is only a hint.
//
// For example, node 0 is the coordinator, and busy clients are at nodes 1, 2 and 3, which write in turn. All three name
// node 0, so their clients meet there, and the token follows. If node 2 holds the token instead, then after 50 ms nodes
// 1 and 3 name node 2.
#pragma once

#include <chrono>
#include <optional>

#include "anel/ids.hpp"
#include "common/instant.hpp"

namespace anel {

class HolderHint {
public:
    /// A member is named when it has written all rounds for this long. It is less than the time for which a client of
    /// our libraries has to be busy, so the name has settled when they go.
    static constexpr Duration settled_after = std::chrono::milliseconds{50};

    /// An epoch begins.
    void begin(NodeId coordinator) {
        named_ = coordinator;
        writer_.reset();
    }
    /// This node has applied a round that `writer` wrote.
    void round_of(NodeId writer, Instant now) {
        if (writer_ != writer) since_ = now;
        writer_ = writer;
        if (now >= since_ + settled_after) named_ = writer;
    }
    /// None: the clients of this node should stay, because it is named itself, or the token may just have come here.
    [[nodiscard]] std::optional<NodeId> for_clients_of(NodeId self) const {
        if (!writer_ || writer_ == self || named_ == self) return std::nullopt;
        return named_;
    }

private:
    NodeId named_;
    std::optional<NodeId> writer_;  ///< of the last round
    Instant since_;                 ///< it has written all rounds since then
};

}  // namespace anel
