// Large bids are spilled to files instead of traveling on the token, and are verified when they are read back.
// Regression: a bid's file is overwritten, truncated or torn while its round is open, or while a fenced holder reads
// it.
#include "ring/core/token/shortcuts/spilled_bids.hpp"

#include <map>

#include "tests/unit/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(spilled_bids)

namespace {

/// Node 1's view of the bid files that everybody shares.
struct MemoryBids : BidStore {
    std::map<NodeId, Bytes> bytes;
    bool refuses = false;
    bool put(std::span<const Blob> chunks) override {
        if (refuses) return false;
        auto& place = bytes[NodeId{1}];
        place.clear();
        for (const auto& chunk : chunks) place.insert(place.end(), chunk.bytes().begin(), chunk.bytes().end());
        return true;
    }
    Blob get(NodeId node, std::size_t most) override {
        const auto& place = bytes[node];
        return Blob::copy(BytesView{place}.first(std::min(most, place.size())));
    }
};

Token with_bids() {
    return {
        {1},
        {4},
        OpenRound{{3},
                  {0},
                  0b10,
                  false,
                  {bid_of(1, {{1, Blob::copy("one")}, {1, Blob::copy("two")}}), bid_of(2, {{1, Blob::copy("three")}})}},
        {}};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_large_bid_is_passed_to_the_holder_through_a_file) {
    MemoryBids store;
    auto token = with_bids();
    spill_bid(token, NodeId{1}, store);
    BOOST_TEST(token.open->bids[0].is_away());
    BOOST_TEST(token.open->bids[0].bytes() == 6U);
    BOOST_TEST(!token.open->bids[1].spilled.has_value());
    fetch_bids(token, NodeId{2}, store);
    BOOST_TEST(token.open->bids[0].is_away());
    fetch_bids(token, NodeId{0}, store);
    BOOST_REQUIRE(!token.open->bids[0].is_away());
    BOOST_TEST(token.open->bids[0].chunks.front().text() == "onetwo");
}

BOOST_AUTO_TEST_CASE(a_bid_travels_on_the_token_if_its_file_cannot_be_written) {
    MemoryBids store;
    store.refuses = true;
    auto token = with_bids();
    spill_bid(token, NodeId{1}, store);
    BOOST_TEST((token == with_bids()));
}

BOOST_AUTO_TEST_CASE(a_bid_file_with_changed_bytes_is_rejected) {
    const auto spoil = [](auto how) {
        MemoryBids store;
        auto token = with_bids();
        spill_bid(token, NodeId{1}, store);
        how(store.bytes[NodeId{1}]);
        fetch_bids(token, NodeId{0}, store);
        return token.open->bids[0].is_away();
    };
    BOOST_TEST(!spoil([](Bytes&) {}));
    BOOST_TEST(!spoil([](Bytes& bytes) { bytes.push_back({}); }));  // of a longer bid before this one
    BOOST_TEST(spoil([](Bytes& bytes) { bytes.pop_back(); }));
    BOOST_TEST(spoil([](Bytes& bytes) { bytes.clear(); }));
    for (std::size_t at = 0; at < 6; ++at) BOOST_TEST(spoil([&](Bytes& bytes) { bytes[at] ^= std::byte{1}; }));
}

BOOST_AUTO_TEST_SUITE_END()
