// How the token moves around a ring, where it parks, and what it collects on a lap.
#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(ring)

// Regression: the token grows with the queue.
BOOST_AUTO_TEST_CASE(every_node_gets_to_bid_even_if_the_token_is_always_full) {
    auto config = fast_config();
    config.token_bytes = 3000;
    config.bid_bytes = 2000;
    SmallRing ring{3, config};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "warm");
    std::map<std::uint64_t, std::uint64_t> next;
    for (std::uint64_t id = 0; id < 3; ++id) next[id] = 2;
    // Every node always has more waiting than fits on the token.
    for (int turn = 0; turn < 300; ++turn) {
        for (std::uint64_t id = 0; id < 3; ++id) {
            while (ring.status(id).pending_messages < 4) {
                ring.send_request(id, "warm",
                                  push("warm" + std::to_string(id), 7, next[id]++, {std::string(1800, 'x')}));
            }
        }
        if (ring.in_flight.empty()) ring.run(1ms);
        for (int letters = 0; letters < 5 && !ring.in_flight.empty(); ++letters) {
            const auto letter = ring.in_flight.front();
            ring.in_flight.pop_front();
            ring.step(letter.to, letter.input);
        }
    }
    for (std::uint64_t id = 0; id < 3; ++id) {
        const auto acks = ring.replies_at<Ack>(id, "warm");
        BOOST_CHECK_MESSAGE(acks.back().last.value > 5U, "node " << id << " got to " << acks.back().last.value);
    }
}

// Who alone has work, again and again, has the token soon: then its messages need no wake and no notice. Two who take
// turns do not pull it to and fro.
BOOST_AUTO_TEST_CASE(the_token_parks_at_the_node_that_receives_the_messages) {
    SmallRing ring{5};
    ring.boot_all();
    ring.run(2s);
    std::uint64_t number = 0;
    const auto welcome = [&](std::uint64_t node) {
        const auto client = "c" + std::to_string(node);
        ring.send_request(node, client, hello(client, 7));
        ring.run(500ms);
        BOOST_REQUIRE_EQUAL(ring.replies_at<Welcome>(node, client).size(), 1U);
    };
    std::map<std::uint64_t, std::uint64_t> sent;
    const auto push_at = [&](std::uint64_t node) {
        const auto client = "c" + std::to_string(node);
        ring.send_request(node, client, push(client, 7, ++sent[node], {"message " + std::to_string(++number)}));
        ring.run(40ms);
        BOOST_REQUIRE_EQUAL(ring.replies_at<Ack>(node, client).size(), sent[node]);
    };
    welcome(3);
    welcome(1);
    for (int turn = 0; turn < 10; ++turn) {
        push_at(3);
        BOOST_TEST(ring.status(1).holder);
        push_at(1);
        BOOST_TEST(ring.status(1).holder);
    }
    for (int turn = 0; turn < 7; ++turn) push_at(3);
    BOOST_TEST(ring.status(3).holder);
    const auto hops = ring.hops;
    for (int turn = 0; turn < 10; ++turn) push_at(3);
    BOOST_TEST(ring.hops <= hops + 7 * 5);  // the successor checks on the holder, but no message causes a lap
    BOOST_TEST(ring.status(3).holder);
    for (int turn = 0; turn < 7; ++turn) push_at(1);
    BOOST_TEST(ring.status(1).holder);
}

BOOST_AUTO_TEST_CASE(only_the_holder_reports_the_state_of_a_parked_token) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    for (const auto& [id, host] : ring.hosts) {
        const auto token = host.node->held_token();
        BOOST_REQUIRE(token.has_value() == host.node->status().parked);
        if (token) BOOST_TEST((token->open && token->candidate == id && token->votes == (0b111 & ~bit_of(id))));
    }
}

// Regression: an idle ring uses CPU time.
BOOST_AUTO_TEST_CASE(an_idle_ring_is_silent_for_an_hour) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    const auto hops = ring.hops;
    ring.run(std::chrono::hours{1});
    BOOST_TEST(ring.hops == hops);
    check_service(ring, "after");
    BOOST_TEST(ring.status(0).view->epoch.value == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
