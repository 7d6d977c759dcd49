// A ring forms and delivers messages. It survives restarts, departures, rival candidates, and losing all but one node.
#include <boost/test/data/test_case.hpp>

#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;
namespace data = boost::unit_test::data;

BOOST_AUTO_TEST_SUITE(ring)

BOOST_DATA_TEST_CASE(a_new_ring_delivers_messages_and_then_parks_the_token, data::make({1, 2, 3, 5, 64}), count) {
    SmallRing ring{static_cast<std::size_t>(count)};
    ring.boot_all();
    ring.run(2s);
    check_one_ring(ring, static_cast<std::size_t>(count));
    BOOST_TEST(ring.status(0).view->epoch.value == 1U);
    check_service(ring, "hi");
    check_one_ring(ring, static_cast<std::size_t>(count));
    BOOST_TEST(ring.status(0).view->epoch.value == 1U);  // and all of it in one epoch
    ring.run(3s);                                        // until the pings end
    // Idle: the token is parked at one node and nobody wants to be woken.
    std::size_t parked = 0;
    for (const auto& [id, host] : ring.hosts) parked += host.node->status().parked;
    BOOST_TEST(parked == 1U);
    BOOST_TEST(!ring.next_wakeup().has_value());
}

BOOST_AUTO_TEST_CASE(nodes_that_start_one_after_another_form_one_ring) {
    SmallRing ring{5};
    for (const std::uint64_t id : {3, 1, 4, 0, 2}) {
        ring.boot(id);
        ring.run(400ms);
    }
    ring.run(3s);
    check_one_ring(ring, 5);
    check_service(ring, "hi");
}

// Promise S3: exactly once.
BOOST_AUTO_TEST_CASE(a_killed_node_is_replaced_and_nothing_is_lost_or_duplicated) {
    for (std::uint64_t victim = 0; victim < 3; ++victim) {
        SmallRing ring{3};
        ring.boot_all();
        ring.run(2s);
        check_service(ring, "before");
        ring.kill(victim);
        ring.run(500ms);
        check_one_ring(ring, 2);
        check_service(ring, "without");
        ring.boot(victim);
        ring.run(2s);
        check_one_ring(ring, 3);
        check_service(ring, "after");
        for (const auto* prefix : {"before", "without", "after"}) {
            for (const auto* id : {"0", "1", "2"})
                BOOST_TEST(count_in_output(ring, std::string{prefix} + " of " + id) <= 1U);
        }
    }
}

BOOST_AUTO_TEST_CASE(a_killed_node_pauses_the_ring_for_at_most_100_ms) {
    for (std::uint64_t victim = 0; victim < 3; ++victim) {
        SmallRing ring{3};
        ring.boot_all();
        ring.run(2s);
        ring.kill(victim);
        ring.run(100ms);
        check_one_ring(ring, 2);
    }
}

BOOST_AUTO_TEST_CASE(the_ring_continues_after_a_node_shuts_down_gracefully) {
    for (std::uint64_t leaver = 0; leaver < 3; ++leaver) {
        SmallRing ring{3};
        ring.boot_all();
        ring.run(2s);
        const std::string name = "c";
        ring.send_request(leaver, name, hello("id", 7));
        ring.run(200ms);
        ring.send_request(leaver, name, push("id", 7, 1, {"last words"}));
        ring.step({leaver}, LeaveAsked{});
        ring.send_request(leaver, name, push("id", 7, 2, {"too late"}));
        ring.run(200ms);
        BOOST_TEST(ring.hosts[{leaver}].stopped);
        BOOST_TEST(ring.replies_at<Ack>(leaver, name).size() == 1U);
        BOOST_REQUIRE_EQUAL(ring.replies_at<Reject>(leaver, name).size(), 1U);
        BOOST_TEST((ring.replies_at<Reject>(leaver, name).front().code == RejectCode::shutting_down));
        BOOST_TEST(count_in_output(ring, "last words") == 1U);
        BOOST_TEST(count_in_output(ring, "too late") == 0U);
        ring.kill(leaver);
        ring.run(500ms);
        check_one_ring(ring, 2);
        check_service(ring, "after");
    }
}

BOOST_AUTO_TEST_CASE(two_simultaneous_candidates_form_one_ring) {
    const auto stagger = NodeConfig{}.timing.call_stagger;
    for (const auto& [low, high] : {std::pair{0, 1}, {0, 2}, {1, 2}, {2, 4}}) {
        SmallRing ring{5};
        // The k-th calls k staggers after its start: so all of these call in the same moment.
        for (int id = 4; id >= 0; --id) {
            if (id == low || id == high) continue;
            ring.boot(static_cast<std::uint64_t>(id));
        }
        ring.boot(static_cast<std::uint64_t>(high));
        ring.in_flight.clear();
        ring.now += stagger * (high - low);
        ring.boot(static_cast<std::uint64_t>(low));
        ring.run(3s);
        check_one_ring(ring, 5);
        check_service(ring, "hi");
    }
}

/// Any four of five die at once: the last one is a ring.
BOOST_DATA_TEST_CASE(one_node_is_enough_for_a_ring, data::xrange(std::uint64_t{5}), last) {
    SmallRing ring{5};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    for (std::uint64_t id = 0; id < 5; ++id) {
        if (id != last) ring.kill(id);
    }
    ring.run(100ms);
    check_one_ring(ring, 1);
    check_service(ring, "alone");
    ring.boot_all_but(last);
    ring.run(2s);
    check_one_ring(ring, 5);
    check_service(ring, "after");
}

// Regression: most nodes are frozen, and the rest wait for them forever. Frozen nodes are still alive, so they might
// have a ring of their own. The last node proceeds once it has seen no heartbeat for a while.
BOOST_AUTO_TEST_CASE(a_node_continues_even_if_most_nodes_are_frozen) {
    SmallRing ring{5};
    ring.boot_all();
    ring.run(2s);
    std::vector<std::optional<Node>> frozen;
    for (const std::uint64_t id : {0, 1, 2, 3}) frozen.push_back(ring.freeze(id));
    ring.send_request(4, "t", Blob::copy("alone"));
    ring.run(1500ms);
    BOOST_TEST(ring.running() == 1U);
    BOOST_TEST(ring.replies_at<TextOk>(4, "t").size() == 1U);
    for (std::uint64_t id = 0; id < 4; ++id) ring.thaw(id, std::move(frozen[id]));
    ring.run(3s);
    check_one_ring(ring, 5);
    check_service(ring, "after");
}

BOOST_AUTO_TEST_CASE(an_isolated_node_rejoins_without_sending_wrong_replies_to_plain_text) {
    for (std::uint64_t lonely = 0; lonely < 3; ++lonely) {
        SmallRing ring{3};
        ring.boot_all();
        ring.run(2s);
        ring.send_request(lonely, "warm", Blob::copy("warm"));
        ring.run(300ms);
        BOOST_TEST(ring.replies_at<TextOk>(lonely, "warm").size() == 1U);
        ring.send_request(lonely, "old", Blob::copy("old"));
        ring.isolated = {{lonely}};
        ring.run(3s);
        BOOST_TEST(ring.running() == 2U);
        BOOST_TEST(ring.replies_at<TextError>(lonely, "old").size() + ring.replies_at<TextOk>(lonely, "old").size() ==
                   1U);
        ring.isolated.clear();
        ring.run(3s);
        check_one_ring(ring, 3);
        ring.send_request(lonely, "new", Blob::copy("new"));
        ring.run(1s);
        BOOST_TEST(ring.replies_at<TextOk>(lonely, "new").size() == 1U);
        BOOST_TEST(count_in_output(ring, "new") == 1U);
    }
}

BOOST_AUTO_TEST_CASE(a_paused_node_rejoins_the_ring) {
    for (std::uint64_t sleeper = 0; sleeper < 3; ++sleeper) {
        SmallRing ring{3};
        ring.boot_all();
        ring.run(2s);
        auto node = ring.freeze(sleeper);
        const auto awake = (sleeper + 1) % 3;
        ring.send_request(awake, "c", hello("meanwhile", 7));
        ring.run(2s);
        BOOST_TEST(ring.running() == 2U);
        BOOST_TEST(ring.replies_at<Welcome>(awake, "c").size() == 1U);
        ring.thaw(sleeper, std::move(node));
        ring.send_request(sleeper, "c", hello("sleeper", 7));
        ring.run(3s);
        check_one_ring(ring, 3);
        BOOST_TEST(ring.replies_at<Welcome>(sleeper, "c").size() == 1U);
    }
}

BOOST_AUTO_TEST_CASE(a_coordinator_does_not_spin_if_its_members_never_become_ready) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    ring.kill(2);
    // The others agree on a view, then the network goes: SmallRing::run checks that nobody is woken in vain.
    for (int turn = 0; turn < 200; ++turn) {
        ring.run(1ms);
        if (ring.status(0).phase == Phase::entering || ring.status(1).phase == Phase::entering) break;
    }
    ring.isolated = {{0}, {1}};
    ring.run(5s);
    ring.isolated.clear();
    ring.run(3s);
    check_one_ring(ring, 2);
}

BOOST_AUTO_TEST_CASE(a_view_is_abandoned_if_its_links_never_come_up) {
    SmallRing ring{3};
    ring.boot(0);
    ring.boot(1);
    while (ring.status(0).phase != Phase::entering && ring.status(1).phase != Phase::entering) {
        BOOST_REQUIRE(ring.next_wakeup().has_value() || !ring.in_flight.empty());
        if (ring.in_flight.empty()) {
            ring.now = *ring.next_wakeup();
            ring.step({0}, Ticked{});
            ring.step({1}, Ticked{});
        } else {
            const auto next = ring.in_flight.front();
            ring.in_flight.pop_front();
            ring.step(next.to, next.input);
        }
    }
    ring.isolated = {{0}, {1}};
    ring.run(3s);
    ring.isolated.clear();
    ring.run(3s);
    check_one_ring(ring, 2);
}

BOOST_AUTO_TEST_CASE(a_node_that_is_forced_to_leave_does_not_wait_for_its_pending_messages) {
    for (std::uint64_t leaver = 0; leaver < 3; ++leaver) {
        SmallRing ring{3};
        ring.boot_all();
        ring.run(2s);
        ring.send_request(leaver, "c", hello("id", 7));
        ring.run(200ms);
        ring.send_request(leaver, "c", push("id", 7, 1, {"last words"}));
        ring.step({leaver}, LeaveForced{});
        BOOST_TEST(ring.hosts[{leaver}].stopped);
    }
}

BOOST_AUTO_TEST_SUITE_END()
