// Waking the holder, and the messages that a wake carries.
#include "tests/unit/core/world/stand.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_waking)

BOOST_AUTO_TEST_CASE(a_parked_token_wakes_for_own_work_and_for_a_wake) {
    Stand stand;
    stand.take(Stand::parked(5));
    BOOST_TEST(stand.token_handler.parked());
    BOOST_TEST(!stand.token_handler.next_wakeup().has_value());
    stand.forget();
    stand.woken(2, stand.wake());
    BOOST_TEST(stand.acts<SendControl>().size() == 1U);
    BOOST_TEST(stand.sent().size() == 1U);
    BOOST_TEST(!stand.token_handler.parked());
}

BOOST_AUTO_TEST_CASE(a_member_at_which_a_hello_waits_asks_for_the_token) {
    Stand stand;
    stand.with_work();
    for (const bool hello_waits : {false, true}) {
        if (hello_waits) stand.clients.arrived({{"d", {}}, Blob::of(encode(HelloRequest{"other", {8}, {}}))});
        auto wake = Stand::wake();
        stand.clients.add_copies(wake);
        BOOST_TEST(wake.all == !hello_waits);
    }
}

BOOST_AUTO_TEST_CASE(a_member_with_more_work_than_it_copied_gets_the_token) {
    for (const bool all : {true, false}) {
        Stand stand;
        stand.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
        stand.take(stand.open_by_self(5));
        stand.forget();
        auto wake = Stand::wake_with(push("id", 7, 1, {"x"}), 1);
        wake.all = all;
        stand.woken(2, wake);
        BOOST_TEST(stand.acts<SendControl>().empty() == all);  // who waits for the token hears that it comes
        stand.token_handler.round_written();
        BOOST_TEST(stand.sent().empty() == all);
    }
}

BOOST_AUTO_TEST_CASE(what_comes_with_a_wake_is_in_the_round_that_closes_without_a_lap) {
    Stand stand;
    stand.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    stand.take(stand.open_by_self(5));
    stand.forget();
    stand.woken(2, Stand::wake_with(push("id", 7, 1, {"x"}), 1));
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    const auto record = stand.acts<DecideRound>()[0].record;
    BOOST_TEST(record.count == 1U);
    BOOST_TEST(record.text.starts_with("Container 2 \n"));
    stand.token_handler.round_written();
    stand.forget();
    stand.token_handler.became_durable(stand.context.tip.round);
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    BOOST_TEST(stand.acts<SendControl>()[0].to.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_wake_that_comes_twice_or_late_writes_nothing_twice) {
    Stand stand;
    stand.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    stand.take(stand.open_by_self(5));
    const auto wake = Stand::wake_with(push("id", 7, 1, {"x"}), 1);
    stand.woken(2, wake);
    stand.token_handler.round_written();
    const auto round = stand.context.tip.round;
    // The same wake again while the token is away, and the token back with that bid on it as well.
    stand.woken(2, wake);
    auto token = stand.open_by_self(8);
    token.open->bids.push_back(bid_of(2, {{1, push("id", 7, 1, {"x"})}}));
    stand.take(token);
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST((stand.context.tip.round == round));
}

BOOST_AUTO_TEST_CASE(a_member_with_work_sends_a_copy_of_it_with_its_wake_and_keeps_it) {
    Stand stand;
    stand.greet("c", "id", 7);
    stand.take(stand.open_by_other(5));  // votes "none"; nobody before has a bid either
    stand.arrive("c", push("id", 7, 1, {"x"}));
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    const auto wake = std::get<Wake>(stand.acts<SendControl>()[0].message);
    BOOST_TEST(wake.entries.size() == 1U);
    BOOST_TEST((wake.frames == push("id", 7, 1, {"x"})));
    BOOST_TEST(stand.clients.has_work());
    // A round of another has it: it is not bid again.
    const auto session = *stand.context.sessions.find("id");
    SessionEntry after = session;
    after.last = {1};
    after.sequence = stand.context.tip.sequence.next();
    after.round = stand.context.tip.round.next();
    auto token = stand.open_by_other(8);
    token.closed.push_back(
        {{4}, {0}, {1}, false, RoundResult{{1}, after.round, after.sequence, 1, 0, 10, {{"id", after, {}}}}});
    stand.take(token);
    BOOST_TEST(!stand.clients.has_work());
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].open->bids.empty());
}

BOOST_AUTO_TEST_CASE(a_wake_brings_no_hello_and_nothing_that_came_after_one) {
    Stand stand;
    stand.greet("c", "id", 7);
    stand.arrive("d", hello("other", 8));
    stand.words();
    stand.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_REQUIRE(stand.clients.has_work());
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    const auto wake = std::get<Wake>(stand.acts<SendControl>()[0].message);
    BOOST_TEST(wake.entries.empty());
    BOOST_TEST(wake.frames.empty());
}

// Regression: members wait forever for a holder whose core is stuck while its sockets still work.
BOOST_AUTO_TEST_CASE(work_without_a_token_wakes_the_holder_until_it_answers_and_then_suspects_it) {
    Stand stand;
    stand.with_work();
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    BOOST_TEST(stand.acts<SendControl>()[0].to.value == 0U);  // where a young epoch's token is
    stand.wait(stand.context.config.timing.wake_resend);
    BOOST_TEST(stand.acts<SendControl>().size() == 2U);
    stand.token_handler.wake_acked();
    stand.wait(stand.context.config.timing.wake_resend);
    BOOST_TEST(stand.acts<SendControl>().empty());
    stand.wait(stand.context.config.timing.token_timeout);
    BOOST_TEST(stand.token_handler.take_suspicion().has_value());
}

BOOST_AUTO_TEST_SUITE_END()
