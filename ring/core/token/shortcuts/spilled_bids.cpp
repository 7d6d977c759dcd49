#include "ring/core/token/shortcuts/spilled_bids.hpp"

#include <memory>

#include "common/assert.hpp"
#include "common/hash/xxh3.hpp"

namespace anel {
namespace {

std::uint64_t hash_of(std::span<const Blob> chunks) {
    const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state{XXH3_createState(), XXH3_freeState};
    ANEL_ASSERT(state);
    XXH3_64bits_reset(state.get());
    for (const auto& chunk : chunks) XXH3_64bits_update(state.get(), chunk.bytes().data(), chunk.size());
    return XXH3_64bits_digest(state.get());
}

}  // namespace

void spill_bid(Token& token, NodeId self, BidStore& store) {
    if (!token.open) return;
    for (auto& bid : token.open->bids) {
        if (bid.node != self || bid.spilled || !store.put(bid.chunks)) continue;
        bid.spilled = SpilledBytes{bid.bytes(), hash_of(bid.chunks)};
        bid.chunks.clear();
    }
}

void fetch_bids(Token& token, NodeId self, BidStore& store) {
    if (!token.open || token.open->opener != self) return;
    for (auto& bid : token.open->bids) {
        if (!bid.is_away()) continue;
        auto frames = store.get(bid.node, bid.spilled->bytes);
        if (frames.size() == bid.spilled->bytes && hash_of({&frames, 1}) == bid.spilled->hash) {
            bid.chunks.push_back(std::move(frames));
        }
    }
}

}  // namespace anel
