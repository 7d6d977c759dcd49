// Parked and held tokens, standing votes, and the linger.
#include "tests/unit/core/world/stand.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_rest)

BOOST_AUTO_TEST_CASE(a_round_that_gathered_nothing_stays_open_and_elects_what_comes_next_without_a_lap) {
    Stand stand;
    stand.take(stand.open_by_self(5));
    BOOST_TEST(stand.token_handler.parked());
    BOOST_TEST(stand.sent().empty());
    stand.with_work();
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    BOOST_TEST(stand.sent().empty());
    stand.forget();
    stand.token_handler.round_written();
    // The others' votes stand for the next round, too.
    BOOST_TEST(stand.sent().empty());
    stand.arrive("c", push("id", 7, 2, {"y"}));
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    stand.token_handler.round_written();
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST(!stand.token_handler.may_leave());
    // Without more work, one lap tells both results and gathers the next votes.
    stand.wait(stand.context.config.timing.hold_token);
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].closed.at(0).result->rounds == 2U);
    BOOST_REQUIRE(stand.sent()[0].open.has_value());
    BOOST_TEST(stand.sent()[0].open->votes == 0U);
}

BOOST_AUTO_TEST_CASE(a_held_token_makes_one_lap_a_second_under_steady_load) {
    for (const std::uint64_t clients : {1U, 40U}) {
        Stand stand;
        for (std::uint64_t one = 0; one < clients; ++one) stand.greet(std::to_string(one), std::to_string(one), 7);
        stand.take(stand.open_by_self(5));
        stand.forget();
        std::uint64_t rounds = 0;
        for (; stand.sent().empty() && rounds < 2000; ++rounds) {
            const auto name = std::to_string(rounds % clients);
            stand.forget();
            stand.tick(10ms);
            stand.write(name, push(name, 7, rounds / clients + 1, {"x"}));
        }
        BOOST_TEST(rounds == 101U);
        BOOST_REQUIRE_EQUAL(stand.sent().at(0).closed.size(), 1U);
        BOOST_TEST(stand.sent()[0].closed[0].result->changes.size() == clients);
    }
}

BOOST_AUTO_TEST_CASE(a_token_that_is_held_goes_round_when_4096_sessions_have_changed) {
    Stand stand;
    stand.greet("c", "own", 7);
    stand.take(stand.open_by_self(5));
    std::vector<std::pair<std::uint64_t, Blob>> pushes;
    for (int one = 0; one < 4095; ++one) {
        stand.context.sessions.change({std::to_string(one), SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
        pushes.emplace_back(1, push(std::to_string(one), 7, 1, {"x"}));
    }
    const auto bid = bid_of(2, pushes);
    Bytes frames;
    for (const auto& chunk : bid.chunks) frames.insert(frames.end(), chunk.bytes().begin(), chunk.bytes().end());
    stand.woken(2, {{1}, bid.entries, Blob::of(std::move(frames)), true});
    stand.token_handler.round_written();
    BOOST_TEST(stand.sent().empty());
    stand.write("c", push("own", 7, 1, {"x"}));
    BOOST_TEST(stand.sent().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_pause_between_two_messages_causes_no_lap) {
    Stand stand;
    stand.greet("c", "id", 7);
    stand.take(stand.open_by_self(5));
    stand.write("c", push("id", 7, 1, {"x"}));
    stand.tick(10ms);
    stand.token_handler.became_durable(stand.context.tip.round);
    stand.wait(500ms);
    stand.write("c", push("id", 7, 2, {"y"}));
    stand.wait(489ms);
    BOOST_TEST(stand.sent().empty());
    stand.wait(1ms);
    BOOST_TEST(stand.sent().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_round_that_gathered_nothing_and_lacks_a_vote_does_not_stay_open) {
    Stand stand;
    auto token = stand.open_by_self(5);
    token.open->votes = 0b001;
    stand.take(token);
    BOOST_TEST(!stand.token_handler.parked());
    BOOST_TEST(stand.token_handler.take_suspicion().has_value());
}

BOOST_AUTO_TEST_CASE(with_linger_a_resting_token_waits_from_the_first_work_on_whatever_comes_later) {
    auto config = one_of_three(1);
    config.linger = 10ms;
    Stand stand{config};
    stand.take(stand.open_by_self(5));
    stand.token_handler.act_on_work();
    BOOST_TEST(!stand.token_handler.next_wakeup().has_value());
    stand.woken(0, stand.wake());
    BOOST_TEST(!stand.token_handler.parked());
    stand.wait(9ms);
    stand.woken(2, stand.wake());
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST((stand.token_handler.next_wakeup() == stand.context.now.steady + 1ms));
    stand.wait(1ms);
    BOOST_TEST(stand.sent().at(0).open->votes == 0U);
    stand.token_handler.check_invariants();
}

BOOST_AUTO_TEST_CASE(with_linger_a_held_token_waits_too_and_is_not_woken_before_its_time) {
    auto config = one_of_three(1);
    config.linger = 10ms;
    Stand stand{config};
    stand.with_work();
    stand.take(stand.open_by_self(5));
    stand.token_handler.round_written();
    BOOST_REQUIRE(stand.token_handler.holds());
    stand.woken(2, stand.wake());
    BOOST_TEST((stand.token_handler.next_wakeup() == stand.context.now.steady + 10ms));
    stand.wait(9ms);
    BOOST_TEST(stand.sent().empty());
    stand.wait(1ms);
    BOOST_TEST(stand.sent().size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
