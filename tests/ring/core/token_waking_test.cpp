// Tests wakes, with which a member tells the holder that messages are waiting. A wake can also carry those messages.
#include "tests/ring/core/fixtures/token_fixture.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_waking)

BOOST_AUTO_TEST_CASE(a_parked_token_resumes_for_local_messages_or_for_a_members_wake) {
    TokenFixture fixture;
    fixture.receive_token(TokenFixture::parked(5));
    BOOST_TEST(fixture.token_handler.parked());
    BOOST_TEST(!fixture.token_handler.next_wakeup().has_value());
    fixture.clear_actions();
    fixture.receive_wake(2, fixture.wake());
    BOOST_TEST(fixture.actions_of<SendControl>().size() == 1U);
    BOOST_TEST(fixture.sent_tokens().size() == 1U);
    BOOST_TEST(!fixture.token_handler.parked());
}

BOOST_AUTO_TEST_CASE(a_member_with_a_pending_hello_asks_for_the_token) {
    TokenFixture fixture;
    fixture.queue_batch();
    for (const bool hello_waits : {false, true}) {
        if (hello_waits) fixture.clients.arrived({{"d", {}}, Blob::of(encode(HelloRequest{"other", {8}, {}}))});
        auto wake = TokenFixture::wake();
        fixture.clients.add_copies(wake);
        BOOST_TEST(wake.all == !hello_waits);
    }
}

BOOST_AUTO_TEST_CASE(a_member_with_more_messages_than_fit_in_a_wake_gets_the_token) {
    for (const bool all : {true, false}) {
        TokenFixture fixture;
        fixture.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
        fixture.receive_token(fixture.opened_by_self(5));
        fixture.clear_actions();
        auto wake = TokenFixture::wake_with(push("id", 7, 1, {"x"}), 1);
        wake.all = all;
        fixture.receive_wake(2, wake);
        BOOST_TEST(fixture.actions_of<SendControl>().empty() == all);  // who waits for the token hears that it comes
        fixture.token_handler.round_written();
        BOOST_TEST(fixture.sent_tokens().empty() == all);
    }
}

BOOST_AUTO_TEST_CASE(the_messages_in_a_wake_are_decided_without_a_lap) {
    TokenFixture fixture;
    fixture.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    fixture.receive_token(fixture.opened_by_self(5));
    fixture.clear_actions();
    fixture.receive_wake(2, TokenFixture::wake_with(push("id", 7, 1, {"x"}), 1));
    BOOST_REQUIRE_EQUAL(fixture.actions_of<DecideRound>().size(), 1U);
    const auto record = fixture.actions_of<DecideRound>()[0].record;
    BOOST_TEST(record.count == 1U);
    BOOST_TEST(record.text.starts_with("Container 2 \n"));
    fixture.token_handler.round_written();
    fixture.clear_actions();
    fixture.token_handler.became_durable(fixture.context.tip.round);
    BOOST_REQUIRE_EQUAL(fixture.actions_of<SendControl>().size(), 1U);
    BOOST_TEST(fixture.actions_of<SendControl>()[0].to.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_duplicate_or_delayed_wake_writes_nothing_twice) {
    TokenFixture fixture;
    fixture.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    fixture.receive_token(fixture.opened_by_self(5));
    const auto wake = TokenFixture::wake_with(push("id", 7, 1, {"x"}), 1);
    fixture.receive_wake(2, wake);
    fixture.token_handler.round_written();
    const auto round = fixture.context.tip.round;
    // The same wake again while the token is away, and the token back with that bid on it as well.
    fixture.receive_wake(2, wake);
    auto token = fixture.opened_by_self(8);
    token.open->bids.push_back(bid_of(2, {{1, push("id", 7, 1, {"x"})}}));
    fixture.receive_token(token);
    BOOST_TEST(fixture.actions_of<DecideRound>().empty());
    BOOST_TEST((fixture.context.tip.round == round));
}

BOOST_AUTO_TEST_CASE(a_member_keeps_messages_queued_after_sending_them_in_a_wake) {
    TokenFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.receive_token(fixture.opened_by_other(5));  // votes "none"; nobody before has a bid either
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.clear_actions();
    fixture.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(fixture.actions_of<SendControl>().size(), 1U);
    const auto wake = std::get<Wake>(fixture.actions_of<SendControl>()[0].message);
    BOOST_TEST(wake.entries.size() == 1U);
    BOOST_TEST((wake.frames == push("id", 7, 1, {"x"})));
    BOOST_TEST(fixture.clients.has_work());
    // A round of another has it: it is not bid again.
    const auto session = *fixture.context.sessions.find("id");
    SessionEntry after = session;
    after.last = {1};
    after.sequence = fixture.context.tip.sequence.next();
    after.round = fixture.context.tip.round.next();
    auto token = fixture.opened_by_other(8);
    token.closed.push_back(
        {{4}, {0}, {1}, false, RoundResult{{1}, after.round, after.sequence, 1, 0, 10, {{"id", after, {}}}}});
    fixture.receive_token(token);
    BOOST_TEST(!fixture.clients.has_work());
    BOOST_REQUIRE_EQUAL(fixture.sent_tokens().size(), 1U);
    BOOST_TEST(fixture.sent_tokens()[0].open->bids.empty());
}

BOOST_AUTO_TEST_CASE(a_wake_carries_no_messages_while_a_hello_heads_the_queue) {
    TokenFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("d", hello("other", 8));
    fixture.answer_segment_polls();
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_REQUIRE(fixture.clients.has_work());
    fixture.clear_actions();
    fixture.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(fixture.actions_of<SendControl>().size(), 1U);
    const auto wake = std::get<Wake>(fixture.actions_of<SendControl>()[0].message);
    BOOST_TEST(wake.entries.empty());
    BOOST_TEST(wake.frames.empty());
}

// Regression: members wait forever for a holder whose core is stuck while its sockets still work.
BOOST_AUTO_TEST_CASE(a_member_keeps_waking_a_silent_holder_and_eventually_suspects_it) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.clear_actions();
    fixture.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(fixture.actions_of<SendControl>().size(), 1U);
    BOOST_TEST(fixture.actions_of<SendControl>()[0].to.value == 0U);  // where a young epoch's token is
    fixture.wait(2 * fixture.context.config.timing.wake_resend);
    BOOST_TEST(fixture.actions_of<SendControl>().size() == 2U);
    BOOST_TEST(fixture.token_handler.wake_acked({{1}}));
    fixture.wait(2 * fixture.context.config.timing.wake_resend);
    BOOST_TEST(fixture.actions_of<SendControl>().empty());
    fixture.wait(fixture.context.config.timing.token_timeout);
    BOOST_TEST(fixture.token_handler.suspicion().has_value());
}

// Otherwise, two members could keep reassuring each other after the token has been lost.
BOOST_AUTO_TEST_CASE(a_member_relays_only_the_first_reply_and_only_if_it_is_first_hand) {
    for (const bool relayed : {false, true}) {
        TokenFixture fixture;
        const WakeAck ack{{1}, false, relayed};
        BOOST_TEST(fixture.token_handler.wake_acked(ack) == !relayed);  // it is not waiting yet
        fixture.queue_batch();
        fixture.token_handler.act_on_work();
        fixture.wait(2 * fixture.context.config.timing.wake_resend);
        fixture.clear_actions();
        for (int reply = 0; reply < 2; ++reply) BOOST_TEST(fixture.token_handler.wake_acked(ack));
        const auto sent = fixture.actions_of<SendControl>();
        BOOST_TEST(sent.size() == (relayed ? 0U : 2U));
        for (const auto& copy : sent) BOOST_TEST(std::get<WakeAck>(copy.message).relayed);
    }
}

BOOST_AUTO_TEST_CASE(the_wakes_of_another_member_replace_ours_but_do_not_extend_the_timeout) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.token_handler.act_on_work();
    const auto& timing = fixture.context.config.timing;
    for (Duration waited{0}; waited < timing.token_timeout; waited += timing.wake_resend) {
        BOOST_TEST(!fixture.token_handler.suspicion().has_value());
        fixture.receive_wake(0, TokenFixture::wake());
        fixture.wait(timing.wake_resend);
        BOOST_TEST(fixture.actions_of<SendControl>().empty());
    }
    BOOST_TEST(fixture.token_handler.suspicion().has_value());
}

BOOST_AUTO_TEST_SUITE_END()
