// Tests which member writes a round in strict mode, when the token leaves it, and how a ring copes with large tokens and long laps.
#include <algorithm>
#include <array>

#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(election)

namespace {

/// An idle strict ring with one client at each node. The token rests at node 0.
struct Voters : SmallRing {
    std::vector<std::uint64_t> writers;
    std::map<std::uint64_t, std::uint64_t> sent;

    explicit Voters(std::uint64_t count = 3, std::initializer_list<std::uint64_t> fast = {},
                    std::size_t token_bytes = 1000)
        : SmallRing{count, {.self = {}, .client_limits = {}, .token_bytes = token_bytes, .mode = Mode::strict}} {
        for (const auto node : fast) hosts[{node}].config.mode = Mode::fast;
        boot_all();
        run(2s);
        for (std::uint64_t node = 0; node < count; ++node) send_request(node, "c", hello(std::to_string(node), 7));
        run(2s);
        say(0, 0);
        run(5s);
        BOOST_REQUIRE(status(0).parked);
        ledger.output.clear();
        hops_with_bids = bid_bytes_sent = 0;
        link_delay = 1ms;
        decided = [this](NodeId writer) { writers.push_back(writer.value); };
    }
    void say(std::uint64_t node, Timestamp time, std::size_t bytes = 1) {
        const std::string text(bytes, 'x');
        send_request(node, "c", Blob::of(encode_push(std::to_string(node), {7}, {++sent[node]}, {{time, text}})));
    }
    [[nodiscard]] bool is_acked(std::uint64_t node) {
        const auto acks = replies_at<Ack>(node, "c");
        return !acks.empty() && acks.back().last.value == sent[node];
    }
    void check_one_round_by(std::uint64_t winner) {
        run(1s);
        BOOST_TEST(writers == std::vector{winner}, boost::test_tools::per_element());
        BOOST_TEST(ledger.output.starts_with("Container " + std::to_string(winner)));
        for (const auto& [node, count] : sent) BOOST_TEST(is_acked(node));
    }
};

}  // namespace

BOOST_AUTO_TEST_CASE(the_earliest_timestamp_writes_and_a_tie_goes_to_the_lower_id) {
    constexpr Timestamp silent = 2;
    for (Timestamp variant = 0; variant < 3 * 63; ++variant) {
        BOOST_TEST_INFO_SCOPE("variant " << variant);
        Voters ring;
        ring.say(static_cast<std::uint64_t>(variant / 63), 0);  // moves the token
        ring.run(1s);
        ring.writers.clear();
        ring.ledger.output.clear();
        const std::array times{variant % 63 % 4 - 1, variant % 63 / 4 % 4 - 1, variant % 63 / 16 - 1};
        for (std::uint64_t node = 0; node < 3; ++node) {
            if (times[node] != silent) ring.say(node, times[node]);
        }
        ring.check_one_round_by(static_cast<std::uint64_t>(std::ranges::min_element(times) - times.begin()));
    }
}

BOOST_AUTO_TEST_CASE(a_candidate_keeps_large_bids_and_puts_them_back_if_it_loses) {
    struct Row {
        std::array<Timestamp, 3> times;  ///< 0: no message
        std::uint64_t winner;
        std::size_t crossings;  ///< how often a message crosses a link
    };
    for (const auto& [times, winner, crossings] :
         {Row{{10, 0, 0}, 0, 0}, Row{{0, 0, 10}, 2, 0}, Row{{10, 20, 30}, 0, 2 + 1}, Row{{20, 10, 0}, 1, 1},
          Row{{30, 20, 10}, 2, 2 + 1}}) {
        BOOST_TEST_INFO_SCOPE("times " << times[0] << " " << times[1] << " " << times[2]);
        Voters ring{3, {}, 1'000'000};
        for (std::uint64_t node = 0; node < 3; ++node) {
            if (times[node] != 0) ring.say(node, times[node], 20'000);
        }
        ring.check_one_round_by(winner);
        BOOST_TEST(ring.bid_bytes_sent / 20'000 == crossings);
    }
}

BOOST_AUTO_TEST_CASE(a_small_bid_rides_on_the_token) {
    Voters ring{3, {}, 1'000'000};
    ring.say(0, 10, 16'000);
    ring.check_one_round_by(0);
    BOOST_TEST(ring.bid_bytes_sent / 16'000 == 3U);
}

BOOST_AUTO_TEST_CASE(kept_bids_count_toward_a_full_token) {
    Voters ring{3, {}, 50'000};
    for (std::uint64_t node = 0; node < 3; ++node) ring.say(node, 10, 20'000);
    ring.run(1s);
    BOOST_TEST(ring.writers.size() == 2U);
    for (std::uint64_t node = 0; node < 3; ++node) BOOST_TEST(ring.is_acked(node));
}

BOOST_AUTO_TEST_CASE(a_bid_survives_the_death_of_the_member_that_keeps_it) {
    Voters ring{3, {}, 1'000'000};
    ring.say(1, 20, 20'000);
    ring.say(0, 10);
    ring.say(2, 5);  // node 2 takes over, and keeps the bid of node 1
    ring.run(2500us);
    BOOST_REQUIRE(ring.writers.empty() && ring.bid_bytes_sent / 20'000 == 1U);
    ring.kill(2);
    ring.sent.erase(2);
    ring.check_one_round_by(0);
    BOOST_TEST(ring.ledger.output.size() / 20'000 == 1U);
}

BOOST_FIXTURE_TEST_CASE(only_the_first_message_of_a_client_competes, Voters) {
    say(1, 30);
    say(1, 10);
    say(2, 20);
    check_one_round_by(2);
}

BOOST_FIXTURE_TEST_CASE(a_member_that_had_nothing_can_still_win_when_the_token_passes_again, Voters) {
    say(2, 20);
    run(2500us);
    say(1, 10);
    check_one_round_by(1);
}

BOOST_FIXTURE_TEST_CASE(a_push_that_follows_its_clients_bye_competes, Voters) {
    send_request(1, "c", Blob::of(encode(ByeRequest{"1", {7}})));
    say(1, 10);
    say(2, 20);
    check_one_round_by(1);
}

BOOST_AUTO_TEST_CASE(a_member_that_is_set_to_fast_can_win_in_a_strict_epoch) {
    Voters ring{3, {1}};
    ring.say(1, 10);
    ring.say(2, 20);
    ring.check_one_round_by(1);
}

BOOST_AUTO_TEST_CASE(a_backlog_does_not_starve_a_member_that_is_set_to_fast) {
    Voters ring{3, {2}};
    for (int message = 0; message < 100; ++message) ring.say(0, 0, 200);
    ring.say(2, 50, 900);
    while (ring.writers.size() < 4) ring.run(1ms);
    BOOST_TEST(ring.is_acked(2));
}

BOOST_FIXTURE_TEST_CASE(the_token_brings_the_acks_after_the_sync_and_then_collects_without_wakes, Voters) {
    sync_time = 10ms;
    for (std::uint64_t node = 0; node < 3; ++node) say(node, 1);
    run(12ms);
    should_drop = [](const Control& message) {
        BOOST_TEST((!is_one_of<Wake, DurableNotice>(message)));
        return false;
    };
    BOOST_TEST(writers.size() == 1U);
    BOOST_TEST((status(0).holder && !is_acked(0) && !is_acked(1) && !is_acked(2)));
    for (std::uint64_t node = 0; node < 3; ++node) {
        run(1ms);
        BOOST_TEST(is_acked(node));
        if (node > 0) say(node, 2);
    }
    run(20ms);
    BOOST_TEST((writers == std::vector<std::uint64_t>{0, 1}));
    BOOST_TEST((is_acked(1) && is_acked(2)));
}

BOOST_FIXTURE_TEST_CASE(no_round_opens_during_the_ack_lap_so_the_next_one_includes_the_clients_just_acked, Voters) {
    sync_time = 10ms;
    for (std::uint64_t node = 0; node < 3; ++node) say(node, 1);
    run(12ms);
    say(1, 2);  // is waiting when the ack lap passes
    while (!is_acked(2)) run(100us);
    say(2, 3);
    run(1s);
    BOOST_TEST((writers == std::vector<std::uint64_t>{0, 1}));
    BOOST_TEST((is_acked(1) && is_acked(2)));
}

BOOST_FIXTURE_TEST_CASE(a_slow_sync_holds_the_token_for_20_ms_and_the_acks_until_it_ends, Voters) {
    sync_time = 60ms;
    say(0, 1);
    say(1, 2);
    run(22ms);  // the lap takes 3 ms
    BOOST_TEST(status(0).holder);
    run(1ms);
    BOOST_TEST(!status(0).holder);
    run(39ms);
    BOOST_TEST((!is_acked(0) && !is_acked(1)));
    run(1ms);
    BOOST_TEST((is_acked(0) && is_acked(1)));
}

BOOST_FIXTURE_TEST_CASE(the_sync_of_an_earlier_round_does_not_start_an_ack_lap, Voters) {
    sync_time = 8ms;
    say(0, 1);
    run(4ms);
    say(0, 2);
    say(1, 3);
    run(14ms);  // the syncs end after 11 and 19 ms
    BOOST_TEST((writers.size() == 2U && !is_acked(1)));
    run(2ms);
    BOOST_TEST(is_acked(1));
}

BOOST_AUTO_TEST_CASE(a_lone_writer_does_not_keep_the_token_from_a_member_that_needs_it) {
    for (const auto after : {1500us, 5000us}) {  // before and after the write
        Voters ring;
        ring.say(0, 1);
        ring.run(after);
        ring.say(1, 2);
        ring.run(6ms);
        BOOST_TEST(ring.is_acked(1));
    }
}

// Node 0 always has the earliest timestamp, and node 1 never leaves enough room for the message of node 2.
BOOST_FIXTURE_TEST_CASE(a_wrong_clock_starves_nobody, Voters) {
    say(2, 50, 900);
    while (writers.size() < 5) {
        say(0, 0);
        if (status(1).pending_messages < 2) say(1, 50, 200);
        run(1ms);
    }
    BOOST_TEST(is_acked(2));
}

BOOST_AUTO_TEST_CASE(a_long_lap_ends_no_epoch_and_the_token_crosses_each_link_once) {
    for (const std::size_t bytes : {1U, 1'000'000U}) {
        for (const auto hop : {30ms, 200ms}) {
            Voters ring{12};
            const auto epoch = ring.ledger.tip().epoch;
            ring.bid_delay = hop;
            for (const std::uint64_t node : {5U, 2U}) {
                ring.say(node, 0, bytes);
                ring.run(12 * hop + 50ms);
                BOOST_TEST(ring.is_acked(node));
            }
            BOOST_TEST((ring.ledger.tip().epoch == epoch));
            BOOST_TEST(ring.hops_with_bids == 24U);
        }
    }
}

// Every 100 ms, one member wakes the others and relays the reply, which makes about 20 messages per member and second.
BOOST_AUTO_TEST_CASE(in_a_long_lap_one_member_asks_for_all) {
    for (const std::uint64_t members : {8U, 32U}) {
        for (const auto hop : {30ms, 200ms}) {
            Voters ring{members};
            const auto epoch = ring.ledger.tip().epoch;
            std::uint64_t wakes_and_replies = 0;
            ring.should_drop = [&](const Control& message) {
                if (is_one_of<Wake, WakeAck>(message)) ++wakes_and_replies;
                return false;
            };
            ring.bid_delay = hop;
            for (std::uint64_t node = 0; node < members; ++node) ring.say(node, 0);
            ring.run(1s);
            BOOST_TEST(wakes_and_replies < 30 * members);
            ring.run(30s);
            for (std::uint64_t node = 0; node < members; ++node) BOOST_TEST(ring.is_acked(node));
            BOOST_TEST((ring.ledger.tip().epoch == epoch));
        }
    }
}

BOOST_AUTO_TEST_CASE(a_lost_token_costs_one_epoch_even_if_laps_are_long) {
    Voters ring{5};
    const auto epoch = ring.ledger.tip().epoch;
    ring.bid_delay = 200ms;
    ring.tokens_lost = true;
    ring.say(0, 0, 1'000'000);
    ring.run(10ms);
    ring.tokens_lost = false;
    ring.run(1s);
    ring.check_one_round_by(0);
    BOOST_TEST((ring.ledger.tip().epoch == epoch.next()));
}

BOOST_AUTO_TEST_SUITE_END()
