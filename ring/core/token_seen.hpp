// A summary of the token for the status page.
#pragma once

#include <vector>

#include "ring/core/messages.hpp"

namespace anel {

struct TokenSeen {
    struct Bidder {
        NodeId node;
        std::size_t frames = 0;
        std::optional<Timestamp> earliest;
    };
    Epoch epoch;
    Hop hop;            ///< 0 if this node has not seen a token yet
    bool open = false;  ///< the token has an open round, which the fields below describe
    NodeId candidate;
    std::uint64_t votes = 0;
    std::vector<Bidder> bids;

    void observe(const Token& token) {
        epoch = token.epoch;
        hop = token.hop;
        open = token.open.has_value();
        bids.clear();
        if (!token.open) return;
        candidate = token.open->candidate;
        votes = token.open->votes;
        for (const auto& bid : token.open->bids) bids.push_back({bid.node, bid.entries.size(), bid.earliest});
    }
};

}  // namespace anel
