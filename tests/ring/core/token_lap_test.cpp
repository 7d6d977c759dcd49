// Tests how a node handles the token on one lap: it ignores duplicates, writes the round, and forwards the token
// reliably.
#include "tests/ring/core/fixtures/token_fixture.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_lap)

BOOST_AUTO_TEST_CASE(a_node_adds_its_vote_and_its_bid_and_forwards_the_token) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(fixture.opened_by_other(5));
    const auto sent = fixture.sent_tokens();
    BOOST_REQUIRE_EQUAL(sent.size(), 1U);
    BOOST_TEST(sent[0].hop.value == 6U);
    BOOST_TEST(sent[0].open->votes == 0b011U);
    BOOST_REQUIRE_EQUAL(sent[0].open->bids.size(), 1U);
    BOOST_TEST(sent[0].open->bids[0].node.value == 1U);
    BOOST_TEST(fixture.clients.has_bid());
}

// Regression: two holders in one epoch.
BOOST_AUTO_TEST_CASE(a_duplicate_token_changes_nothing) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(fixture.opened_by_other(5));
    fixture.receive_token(fixture.opened_by_other(5));
    BOOST_TEST(fixture.actions_of<SendLink>().empty());
    fixture.receive_token(fixture.opened_by_other(4));
    BOOST_TEST(fixture.actions_of<SendLink>().empty());
    BOOST_TEST(!fixture.token_handler.holds());
    fixture.receive_token(TokenFixture::parked(8));
    BOOST_TEST(fixture.token_handler.holds());
    fixture.receive_token(TokenFixture::parked(8));
    BOOST_TEST(fixture.token_handler.holds());
}

// Two traps: a timeout is wrong, so there is a second token while the first one travels; tokens that were queued for a
// dead successor reach its next life.
BOOST_AUTO_TEST_CASE(a_token_of_another_epoch_changes_nothing) {
    TokenFixture fixture;
    for (const std::uint64_t epoch : {0, 2}) {
        fixture.receive_token(TokenFixture::parked(5, epoch));
        BOOST_TEST(!fixture.token_handler.holds());
        BOOST_TEST(fixture.actions_of<SendLink>().empty());
    }
    fixture.receive_token(TokenFixture::parked(1));
    BOOST_TEST(fixture.token_handler.holds());
}

// Regression: a token that was sent is assumed to have been delivered.
BOOST_AUTO_TEST_CASE(the_token_is_sent_once_and_its_ack_is_requested_until_it_comes) {
    TokenFixture fixture;
    fixture.receive_token(fixture.opened_by_other(5));
    BOOST_TEST(fixture.sent_tokens().size() == 1U);
    for (const auto& ack : {HopAck{{1}, {5}}, HopAck{{2}, {6}}}) {
        fixture.token_handler.hop_acked(ack);
        fixture.wait(fixture.context.config.timing.hop_query);
        const auto sent = fixture.actions_of<SendLink>();
        BOOST_REQUIRE_EQUAL(sent.size(), 1U);
        BOOST_TEST((sent.front().message == LinkMessage{HopQuery{{1}, {6}}}));
    }
    fixture.token_handler.hop_acked({{1}, {6}});
    fixture.wait(1h);
    BOOST_TEST(fixture.actions_of<SendLink>().empty());
    BOOST_TEST(!fixture.token_handler.suspicion().has_value());
}

BOOST_AUTO_TEST_CASE(a_hop_that_is_never_acked_ends_the_epoch) {
    TokenFixture fixture;
    fixture.receive_token(fixture.opened_by_other(5));
    fixture.wait(fixture.context.config.timing.token_timeout);
    const auto warning = fixture.token_handler.suspicion();
    BOOST_REQUIRE(warning);
    BOOST_TEST((warning->reason == SuspectReason::token_overdue));
    BOOST_TEST(warning->about.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_round_is_written_before_the_token_is_forwarded) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(TokenFixture::parked(5));
    BOOST_REQUIRE_EQUAL(fixture.sent_tokens().size(), 1U);
    BOOST_TEST(fixture.sent_tokens()[0].open->bids.empty());  // the own bid stays at home
    auto token = fixture.opened_by_self(5);
    token.open->bids.push_back(bid_of(2, {{0, hello("other", 3)}}));
    fixture.receive_token(std::move(token));
    BOOST_REQUIRE_EQUAL(fixture.actions_of<DecideRound>().size(), 1U);
    BOOST_TEST(fixture.sent_tokens().empty());
    BOOST_TEST(fixture.actions_of<MakeDurable>().empty());
    const auto before = fixture.context.tip.round;
    fixture.clear_actions();
    fixture.token_handler.round_written();
    BOOST_TEST((fixture.context.tip.round == before.next()));
    BOOST_TEST(fixture.actions_of<MakeDurable>().size() == 1U);
    BOOST_REQUIRE_EQUAL(fixture.sent_tokens().size(), 1U);
    BOOST_TEST(fixture.sent_tokens()[0].closed.back().result->round.value == before.value + 1);
    BOOST_TEST(fixture.actions_of<ReplyClient>().empty());  // not durable yet
}

BOOST_AUTO_TEST_CASE(a_fenced_holder_ends_the_epoch_and_does_not_forward_the_token) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(TokenFixture::parked(5));
    fixture.receive_token(fixture.opened_by_self(5));
    const auto before = fixture.context.tip.round;
    fixture.clear_actions();
    fixture.token_handler.round_refused(DecideRefusal::epoch_must_end);
    BOOST_TEST(fixture.sent_tokens().empty());
    BOOST_TEST((fixture.context.tip.round == before));
    BOOST_REQUIRE(fixture.token_handler.suspicion().has_value());
    fixture.token_handler.end();
    fixture.token_handler.check_invariants();
    BOOST_TEST(fixture.clients.has_bid());  // it is bid again in the next epoch
}

BOOST_AUTO_TEST_CASE(a_holder_reports_a_full_disk_to_all_members_and_forwards_the_token) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(TokenFixture::parked(5));
    fixture.receive_token(fixture.opened_by_self(5));
    fixture.clear_actions();
    fixture.token_handler.round_refused(DecideRefusal::disk_full);
    BOOST_REQUIRE_EQUAL(fixture.sent_tokens().size(), 1U);
    BOOST_TEST(fixture.sent_tokens()[0].closed.back().disk_full);
    BOOST_REQUIRE_EQUAL(fixture.actions_of<ReplyClient>().size(), 1U);
    BOOST_TEST((std::get<Refusal>(fixture.actions_of<ReplyClient>()[0].reply).code == RejectCode::disk_full));
}

BOOST_AUTO_TEST_CASE(a_round_without_every_vote_is_not_elected) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(TokenFixture::parked(5));
    auto token = fixture.opened_by_self(5);
    token.open->votes = 0b001;
    fixture.receive_token(token);
    BOOST_TEST(fixture.actions_of<DecideRound>().empty());
    BOOST_TEST(fixture.token_handler.suspicion().has_value());
}

BOOST_AUTO_TEST_CASE(a_round_with_a_vote_from_outside_the_view_is_not_elected) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(TokenFixture::parked(5));
    auto token = fixture.opened_by_self(5);
    token.open->votes |= bit_of(NodeId{7});
    fixture.receive_token(token);
    BOOST_TEST(fixture.actions_of<DecideRound>().empty());
    BOOST_TEST(fixture.token_handler.suspicion().has_value());
}

BOOST_AUTO_TEST_SUITE_END()
