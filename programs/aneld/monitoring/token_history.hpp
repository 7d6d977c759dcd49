// What a node has recently done with the token. The status page merges the histories of all nodes into its diagram.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "ring/core/token_seen.hpp"

namespace anel {

struct TokenEvent {
    enum class Kind {
        hop,     ///< the node forwarded `token`, which carried the result of `round` unless that is 0
        write,   ///< the node wrote `round`, after it had received `token`
        fenced,  ///< the ledger refused a write, because the epoch of `token` had ended
    };
    Kind kind = Kind::hop;
    TokenSeen token;
    Round round;
    std::uint64_t messages = 0;  ///< how many messages the node wrote
    Sequence first;              ///< the first of them
};

/// A circular buffer. Its slots keep their memory, so recording an event rarely allocates.
class TokenHistory {
public:
    void add(TokenEvent::Kind kind, const TokenSeen& token, Round round = {}, std::uint64_t messages = 0,
             Sequence first = {}) {
        auto& event = events_[added_++ % events_.size()];
        event.kind = kind;
        event.token = token;
        event.round = round;
        event.messages = messages;
        event.first = first;
    }
    [[nodiscard]] std::size_t size() const { return std::min(added_, events_.size()); }
    /// @param age  0 for the newest event; must be less than size()
    [[nodiscard]] const TokenEvent& recent(std::size_t age) const {
        return events_[(added_ - 1 - age) % events_.size()];
    }

private:
    std::array<TokenEvent, 24> events_;  ///< about seven seconds at the demo's pace
    std::size_t added_ = 0;
};

}  // namespace anel
