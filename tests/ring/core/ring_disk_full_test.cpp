// A ring whose disk has no space for a round or for a new epoch.
#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(ring)

// Promise S6: honest failure.
BOOST_AUTO_TEST_CASE(a_ring_rejects_messages_on_a_full_disk_until_space_is_freed) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    ring.ledger.disk_full = true;
    ring.send_request(1, "before", push("before1", 7, 2, {"no space"}));
    ring.run(500ms);
    BOOST_REQUIRE_EQUAL(ring.replies_at<Reject>(1, "before").size(), 1U);
    BOOST_TEST((ring.replies_at<Reject>(1, "before").front().code == RejectCode::disk_full));
    ring.ledger.disk_full = false;
    ring.send_request(1, "before", push("before1", 7, 2, {"space"}));
    ring.run(500ms);
    BOOST_TEST(ring.replies_at<Ack>(1, "before").back().last.value == 2U);
    BOOST_TEST(count_in_output(ring, "no space") == 0U);
    BOOST_TEST(ring.status(0).view->epoch.value == 1U);
}

// Nobody sends anything after the refusal: the nodes find out by themselves.
BOOST_AUTO_TEST_CASE(all_nodes_report_a_full_disk_until_space_is_freed) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    const auto all_are = [&](Readiness readiness) {
        for (std::uint64_t node = 0; node < 3; ++node) BOOST_TEST((ring.status(node).readiness == readiness));
    };
    all_are(Readiness::ready);
    ring.ledger.disk_full = true;
    ring.send_request(1, "before", push("before1", 7, 2, {"no space"}));
    ring.run(100ms);
    all_are(Readiness::no_space);
    ring.run(60s);
    all_are(Readiness::no_space);
    ring.ledger.disk_full = false;
    ring.run(1s);
    all_are(Readiness::ready);
}

BOOST_AUTO_TEST_CASE(the_disk_full_warning_persists_after_a_round_fits_into_reserved_space) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    ring.ledger.disk_full = true;
    ring.send_request(1, "before", push("before1", 7, 2, {"too large"}));
    ring.run(100ms);
    const auto acks = ring.replies_at<Ack>(1, "before").size();
    ring.ledger.disk_full = false;  // for this round, which comes before the next check
    ring.send_request(1, "before", push("before1", 7, 2, {"small"}));
    ring.run(100ms);
    ring.ledger.disk_full = true;
    BOOST_TEST(ring.replies_at<Ack>(1, "before").size() == acks + 1);
    ring.run(5s);
    for (std::uint64_t node = 0; node < 3; ++node) BOOST_TEST((ring.status(node).readiness == Readiness::no_space));
}

BOOST_AUTO_TEST_CASE(a_node_reports_that_its_clients_are_waiting_for_a_hung_disk) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    ring.with_hung_syncs = {{0}, {1}, {2}};
    ring.send_request(1, "before", push("before1", 7, 2, {"waits"}));
    ring.run(5s);
    BOOST_TEST((ring.status(1).readiness == Readiness::ready));  // a slow disk, perhaps
    ring.run(5s);
    BOOST_TEST((ring.status(1).readiness == Readiness::no_sync));
    ring.with_hung_syncs.clear();
    ring.run(1s);
    BOOST_TEST((ring.status(1).readiness == Readiness::ready));
}

// The lowest calls first each time, is answered, and finds no space.
BOOST_AUTO_TEST_CASE(a_candidate_without_disk_space_lets_the_other_nodes_try_first) {
    for (const std::size_t count : {3U, 5U, 33U}) {
        SmallRing ring{count};
        ring.boot_all();
        ring.run(2s);
        for (std::uint64_t node = 0; node < count / 2; ++node) ring.without_space.insert({node});
        ring.kill(count - 1);
        ring.boot(count - 1);
        ring.run(10s);
        BOOST_REQUIRE_EQUAL(ring.running(), count);
        BOOST_TEST(ring.status(0).view->coordinator.value == count / 2);
    }
}

BOOST_AUTO_TEST_CASE(every_node_reports_a_full_disk_that_prevents_a_new_epoch) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    ring.ledger.disk_full = true;
    ring.kill(0);
    ring.run(5s);
    const auto refusal_of = [&](std::uint64_t node, const std::string& client) {
        ring.send_request(node, client, hello(client + std::to_string(node), 7));
        ring.run(100ms);
        BOOST_REQUIRE_EQUAL(ring.replies_at<Reject>(node, client).size(), 1U);
        return ring.replies_at<Reject>(node, client).front().code;
    };
    BOOST_TEST((refusal_of(1, "full") == RejectCode::disk_full));
    BOOST_TEST((refusal_of(2, "full") == RejectCode::disk_full));
    ring.kill(2);
    ring.run(5s);
    BOOST_TEST((refusal_of(1, "alone") == RejectCode::disk_full));
    ring.boot(2);
    ring.run(5s);
    BOOST_TEST((refusal_of(2, "again") == RejectCode::disk_full));
    ring.ledger.disk_full = false;
    ring.run(5s);
    BOOST_TEST(ring.running() == 2U);
}

// Regression: nodes ask for an epoch in turn, and each call clears the previous node's report of a full disk. In a
// large ring, the first node's turn comes again before the last node has had one.
BOOST_AUTO_TEST_CASE(a_large_ring_keeps_reporting_a_full_disk_that_prevents_a_new_epoch) {
    constexpr std::uint64_t nodes = 24;
    SmallRing ring{nodes};
    ring.boot_all();
    ring.run(2s);
    ring.ledger.disk_full = true;
    ring.kill(0);
    std::uint64_t knew = 0;
    for (int step = 0; step < 100; ++step) {
        ring.run(100ms);
        std::uint64_t know = 0;
        for (std::uint64_t node = 1; node < nodes; ++node) know += ring.status(node).readiness == Readiness::no_space;
        BOOST_REQUIRE_GE(know, knew);
        knew = know;
    }
    BOOST_TEST(knew == nodes - 1);
}

BOOST_AUTO_TEST_SUITE_END()
