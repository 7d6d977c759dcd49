// Tests when the holder keeps the token and reuses earlier votes.
#include "tests/ring/core/fixtures/token_fixture.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_parking)

BOOST_AUTO_TEST_CASE(a_parked_token_elects_the_next_round_without_another_lap) {
    TokenFixture fixture;
    fixture.receive_token(fixture.opened_by_self(5));
    BOOST_TEST(fixture.token_handler.parked());
    BOOST_TEST(fixture.sent_tokens().empty());
    fixture.queue_batch();
    fixture.clear_actions();
    fixture.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(fixture.actions_of<DecideRound>().size(), 1U);
    BOOST_TEST(fixture.sent_tokens().empty());
    fixture.clear_actions();
    fixture.token_handler.round_written();
    // The others' votes stand for the next round, too.
    BOOST_TEST(fixture.sent_tokens().empty());
    fixture.arrive("c", push("id", 7, 2, {"y"}));
    fixture.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(fixture.actions_of<DecideRound>().size(), 1U);
    fixture.token_handler.round_written();
    BOOST_TEST(fixture.sent_tokens().empty());
    BOOST_TEST(!fixture.token_handler.may_leave());
    // Without more work, one lap tells both results and gathers the next votes.
    fixture.wait(fixture.context.config.timing.hold_token);
    BOOST_REQUIRE_EQUAL(fixture.sent_tokens().size(), 1U);
    BOOST_TEST(fixture.sent_tokens()[0].closed.at(0).result->rounds == 2U);
    BOOST_REQUIRE(fixture.sent_tokens()[0].open.has_value());
    BOOST_TEST(fixture.sent_tokens()[0].open->votes == 0U);
}

BOOST_AUTO_TEST_CASE(a_held_token_makes_one_lap_per_second_under_steady_load) {
    for (const std::uint64_t clients : {1U, 40U}) {
        TokenFixture fixture;
        for (std::uint64_t one = 0; one < clients; ++one)
            fixture.open_session(std::to_string(one), std::to_string(one), 7);
        fixture.receive_token(fixture.opened_by_self(5));
        fixture.clear_actions();
        std::uint64_t rounds = 0;
        for (; fixture.sent_tokens().empty() && rounds < 2000; ++rounds) {
            const auto name = std::to_string(rounds % clients);
            fixture.clear_actions();
            fixture.tick(10ms);
            fixture.write(name, push(name, 7, rounds / clients + 1, {"x"}));
        }
        BOOST_TEST(rounds == 101U);
        BOOST_REQUIRE_EQUAL(fixture.sent_tokens().at(0).closed.size(), 1U);
        BOOST_TEST(fixture.sent_tokens()[0].closed[0].result->changes.size() == clients);
    }
}

BOOST_AUTO_TEST_CASE(a_held_token_makes_a_lap_once_4096_sessions_have_changed) {
    TokenFixture fixture;
    fixture.open_session("c", "own", 7);
    fixture.receive_token(fixture.opened_by_self(5));
    std::vector<std::pair<std::uint64_t, Blob>> pushes;
    for (int one = 0; one < 4095; ++one) {
        fixture.context.sessions.change({std::to_string(one), SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
        pushes.emplace_back(1, push(std::to_string(one), 7, 1, {"x"}));
    }
    const auto bid = bid_of(2, pushes);
    Bytes frames;
    for (const auto& chunk : bid.chunks) frames.insert(frames.end(), chunk.bytes().begin(), chunk.bytes().end());
    fixture.receive_wake(2, {{1}, bid.entries, Blob::of(std::move(frames)), true});
    fixture.token_handler.round_written();
    BOOST_TEST(fixture.sent_tokens().empty());
    fixture.write("c", push("own", 7, 1, {"x"}));
    BOOST_TEST(fixture.sent_tokens().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_pause_between_two_messages_causes_no_lap) {
    TokenFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.receive_token(fixture.opened_by_self(5));
    fixture.write("c", push("id", 7, 1, {"x"}));
    fixture.tick(10ms);
    fixture.token_handler.became_durable(fixture.context.tip.round);
    fixture.wait(500ms);
    fixture.write("c", push("id", 7, 2, {"y"}));
    fixture.wait(489ms);
    BOOST_TEST(fixture.sent_tokens().empty());
    fixture.wait(1ms);
    BOOST_TEST(fixture.sent_tokens().size() == 1U);
}

BOOST_AUTO_TEST_CASE(the_votes_of_an_empty_round_are_reused_only_if_all_members_voted) {
    TokenFixture fixture;
    auto token = fixture.opened_by_self(5);
    token.open->votes = 0b001;
    fixture.receive_token(token);
    BOOST_TEST(!fixture.token_handler.parked());
    BOOST_TEST(fixture.token_handler.suspicion().has_value());
}

BOOST_AUTO_TEST_SUITE_END()
