// How long a ring waits for a late token, a dead node or a frozen writer.
#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(ring)

BOOST_AUTO_TEST_CASE(a_false_alarm_about_a_late_token_raises_the_timeouts_temporarily) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "one");
    const auto timeout = ring.hosts[{0}].config.timing.token_timeout;
    BOOST_TEST((ring.status(0).overdue_after == timeout));
    const auto before = ring.status(0).view->epoch.value;
    ring.tokens_lost = true;
    ring.send_request(1, "one", push("one1", 7, 2, {"late"}));
    ring.run(20s);
    const auto epochs = ring.status(0).view->epoch.value - before;
    BOOST_TEST(epochs >= 5U);
    BOOST_TEST(epochs <= 15U);  // of timeouts that do not grow there are 50
    BOOST_TEST((ring.status(0).overdue_after == TimeoutFactor::times_max * timeout));
    ring.tokens_lost = false;
    ring.run(15s);
    check_one_ring(ring, 3);
    BOOST_TEST(count_in_output(ring, "late") == 1U);
    ring.run(timeout * TimeoutFactor::forgotten_after * 5);
    ring.send_request(0, "one", push("one0", 7, 2, {"much later"}));
    BOOST_TEST((ring.status(0).overdue_after == timeout));
}

BOOST_AUTO_TEST_CASE(a_raised_timeout_stays_while_hops_need_it) {
    constexpr auto timeout = 300ms;
    constexpr auto period = timeout * TimeoutFactor::forgotten_after;
    TimeoutFactor factor;
    Instant now{1h};
    for (int alarm = 0; alarm < 3; ++alarm) factor.was_mistaken(now += 5s, timeout);
    for (int hop = 0; hop < 10; ++hop) {
        factor.keep(8, now += period / 2, timeout);
        BOOST_TEST(factor.times(now + period / 2, timeout) == 8);
    }
    factor.keep(2, now + period / 2, timeout);
    BOOST_TEST(factor.times(now + period, timeout) == 4);
}

BOOST_AUTO_TEST_CASE(a_wait_for_the_token_keeps_the_timeout_with_which_it_began) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "one");
    ring.tokens_lost = true;
    ring.send_request(1, "one", push("one1", 7, 2, {"late"}));
    ring.run(60s);
    const auto longest = TimeoutFactor::times_max * ring.hosts[{0}].config.timing.token_timeout;
    const auto before = ring.status(0).view->epoch.value;
    ring.run(10 * longest);
    BOOST_TEST(ring.status(0).view->epoch.value - before <= 10U);
}

BOOST_AUTO_TEST_CASE(a_member_that_was_left_out_is_a_false_alarm_only_if_it_is_soon_back) {
    for (const auto& [away, factor] : {std::pair{600ms, 2}, {3000ms, 1}}) {
        SmallRing ring{3, {.self = {}, .client_limits = {}}};
        ring.boot_all();
        ring.run(2s);
        check_service(ring, "one");
        auto frozen = ring.freeze(2);
        ring.send_request(1, "one", push("one1", 7, 2, {"without it"}));
        ring.run(away);
        BOOST_REQUIRE(ring.status(0).view.value().members.size() == 2U);
        ring.thaw(2, std::move(frozen));
        ring.run(2s);
        check_one_ring(ring, 3);
        BOOST_TEST((ring.status(0).overdue_after == factor * ring.hosts[{0}].config.timing.token_timeout));
    }
}

BOOST_AUTO_TEST_CASE(a_dead_node_is_detected_without_waiting_for_a_timeout) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "one");
    ring.isolated = {{2}};
    ring.send_request(1, "one", push("one1", 7, 2, {"without it"}));
    ring.run(3s);
    BOOST_TEST(count_in_output(ring, "without it") == 1U);
    BOOST_TEST((ring.status(0).overdue_after == ring.hosts[{0}].config.timing.token_timeout));
}

BOOST_AUTO_TEST_CASE(a_long_silence_timeout_does_not_slow_down_forming_a_ring) {
    SmallRing ring{3};
    for (auto& [id, host] : ring.hosts) host.config.timing = Timing::from(300ms, 10s);
    ring.boot_all();
    ring.run(500ms);
    check_one_ring(ring, 3);
    check_service(ring, "one");
    const auto epoch = ring.status(0).view->epoch;
    ring.isolated = {{2}};
    ring.send_request(1, "one", push("one1", 7, 2, {"without it"}));
    ring.run(9s);
    BOOST_TEST((ring.status(0).phase == Phase::operational));
    BOOST_TEST((ring.status(0).view->epoch == epoch));
    ring.run(3s);
    BOOST_TEST(ring.status(0).view->members.size() == 2U);
    BOOST_TEST(count_in_output(ring, "without it") == 1U);
}

// The writer told its round and its sync never ends, because it is frozen since or its disk is. Nobody has work, so
// nobody misses the token.
BOOST_AUTO_TEST_CASE(an_ack_arrives_even_if_the_holders_sync_never_completes) {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    const auto epoch = ring.status(0).view->epoch;
    const std::uint64_t member = 1;
    ring.send_request(member, "c", hello("id", 7));
    ring.run(500ms);
    BOOST_REQUIRE_EQUAL(ring.replies_at<Welcome>(member, "c").size(), 1U);
    ring.send_request(2, "other", hello("other", 7));  // takes the token with it
    ring.run(500ms);
    BOOST_REQUIRE(!ring.status(member).parked);
    ring.decided = [&](NodeId writer) { ring.with_hung_syncs.insert(writer); };
    ring.send_request(member, "c", push("id", 7, 1, {"x"}));
    ring.run(290ms);
    BOOST_TEST(count_in_output(ring, "x") == 1U);
    BOOST_TEST(!ring.with_hung_syncs.contains({member}));
    BOOST_TEST(ring.replies_at<Ack>(member, "c").empty());
    ring.run(210ms);
    BOOST_TEST(ring.replies_at<Ack>(member, "c").size() == 1U);
    BOOST_TEST((ring.status(member).view->epoch == epoch));
}

// The same with a writer that is frozen: who waits for its sync misses the token too, and not only when a client has more.
BOOST_AUTO_TEST_CASE(a_node_suspects_token_loss_while_it_waits_for_a_frozen_holders_sync) {
    for (const bool has_result : {false, true}) {
        BOOST_TEST_INFO_SCOPE("has the result: " << has_result);
        SmallRing ring{5};
        ring.boot_all();
        ring.run(2s);
        ring.send_request(1, "c", hello("id", 7));
        ring.run(500ms);
        BOOST_REQUIRE_EQUAL(ring.replies_at<Welcome>(1, "c").size(), 1U);
        ring.send_request(2, "other", hello("other", 7));  // takes the token with it
        ring.run(500ms);
        BOOST_REQUIRE(ring.status(2).parked);
        ring.with_hung_syncs.insert({2});
        ring.send_request(1, "c", push("id", 7, 1, {"x"}));
        ring.run(10ms);
        BOOST_TEST(count_in_output(ring, "x") == 1U);
        // Once a lap has delivered the result, node 1 has no queued message that would make it request the token.
        // The last hop of that lap must also be acked, or its timeout would detect the freeze.
        if (has_result) ring.run(70ms);
        BOOST_REQUIRE((ring.status(1).pending_messages == 0) == has_result);
        BOOST_REQUIRE(ring.status(2).holder);
        BOOST_REQUIRE(ring.replies_at<Ack>(1, "c").empty());
        ring.isolated.insert({2});
        ring.isolated.insert({3});  // the holder's successor, whose pings would detect the freeze first
        ring.run(450ms);
        BOOST_TEST(ring.replies_at<Ack>(1, "c").size() == 1U);
        BOOST_REQUIRE(ring.status(1).view);
        BOOST_TEST(ring.status(1).view->members.size() == 3U);
        BOOST_TEST((ring.status(1).phase == Phase::operational));
    }
}

BOOST_AUTO_TEST_SUITE_END()
