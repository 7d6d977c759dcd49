// Network partitions between nodes that share a folder. One side forms the ring and keeps it.
#include <boost/test/data/test_case.hpp>

#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;
namespace data = boost::unit_test::data;

BOOST_AUTO_TEST_SUITE(partition)

namespace {

/// No node below `border` reaches one from there on, and heartbeats have found that out.
void part(SmallRing& ring, std::uint64_t border) {
    const auto links = ring.peers;
    for (const auto& [link, peer] : links) {
        if ((link.first.value < border) == (peer.first.value < border)) continue;
        ring.disconnect(link);  // which tells the peer
        ring.post(link.first, LinkDropped{link.second});
    }
    for (const auto& [id, host] : ring.hosts) {
        for (const auto& [other, unused] : ring.hosts) {
            if (id.value < border && other.value >= border) ring.partitioned.insert({id, other});
        }
    }
}

std::set<std::uint64_t> running_of(const SmallRing& ring) {
    std::set<std::uint64_t> ids;
    for (const auto& [id, host] : ring.hosts) {
        if (host.node->status().phase == Phase::operational) ids.insert(id.value);
    }
    return ids;
}

}  // namespace

BOOST_DATA_TEST_CASE(the_larger_side_of_a_partition_continues_and_the_smaller_rejects_its_clients,
                     data::make({1, 2, 3, 4}), border) {
    SmallRing ring{5};
    ring.boot_all();
    ring.run(2s);
    part(ring, static_cast<std::uint64_t>(border));
    ring.run(2s);
    const bool lower = border > 2;
    BOOST_TEST((running_of(ring).contains(0) == lower));
    BOOST_TEST(ring.running() == static_cast<std::size_t>(lower ? border : 5 - border));
    const std::uint64_t outside = lower ? 4 : 0;
    ring.send_request(outside, "t", Blob::copy("text"));
    ring.run(100ms);
    BOOST_REQUIRE_EQUAL(ring.replies_at<TextError>(outside, "t").size(), 1U);
    BOOST_TEST((ring.replies_at<TextError>(outside, "t").front().code == RejectCode::no_ring));
    const auto epochs = ring.ledger.segments.size();
    ring.run(60s);
    BOOST_TEST(ring.ledger.segments.size() <= epochs + 1);
    ring.partitioned.clear();
    ring.run(3s);
    check_one_ring(ring, 5);
    check_service(ring, "after");
}

// Regression: the two sides of a partition fence each other forever.
BOOST_DATA_TEST_CASE(one_side_keeps_the_ring_after_an_even_partition, data::make({2U, 4U, 6U}), count) {
    SmallRing ring{count};
    ring.boot_all();
    ring.run(2s);
    part(ring, count / 2);
    ring.run(3s);
    const auto side = running_of(ring);
    BOOST_TEST(side.size() == count / 2);
    const auto epochs = ring.ledger.segments.size();
    for (int minute = 0; minute < 5; ++minute) {
        ring.send_request(*side.begin(), "t", Blob::copy("still here"));
        ring.run(60s);
        BOOST_TEST((running_of(ring) == side));
    }
    BOOST_TEST(ring.ledger.segments.size() <= epochs + 1);
    BOOST_TEST(ring.replies_at<TextOk>(*side.begin(), "t").size() == 5U);
    // All of that side die: the other one goes on.
    for (const auto id : side) ring.kill(id);
    ring.run(500ms);
    BOOST_TEST(ring.running() == count / 2);
}

/// The ring rests. It hears of the new node from the register, and says there that it works.
BOOST_DATA_TEST_CASE(a_node_that_starts_behind_a_partition_does_not_disturb_an_idle_ring, data::make({1U, 3U}),
                     members) {
    SmallRing ring{members + 1};
    part(ring, members);
    for (std::uint64_t id = 0; id < members; ++id) ring.boot(id);
    ring.run(2s);
    const auto epochs = ring.ledger.segments.size();
    ring.boot(members);
    for (int minute = 0; minute < 5; ++minute) {
        ring.send_request(0, "t", Blob::copy("served"));
        ring.run(60s);
    }
    BOOST_TEST(ring.ledger.segments.size() == epochs);
    BOOST_TEST(ring.running() == members);
    BOOST_TEST(ring.replies_at<TextOk>(0, "t").size() == 5U);
}

BOOST_AUTO_TEST_SUITE_END()
