// A node accepts each token once, writes its round before forwarding it, and retransmits it until it is acked.
#include "tests/unit/core/world/stand.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_lap)

BOOST_AUTO_TEST_CASE(a_token_gets_the_vote_and_the_bid_and_goes_one_hop_further) {
    Stand stand;
    stand.with_work();
    stand.take(stand.open_by_other(5));
    const auto sent = stand.sent();
    BOOST_REQUIRE_EQUAL(sent.size(), 1U);
    BOOST_TEST(sent[0].hop.value == 6U);
    BOOST_TEST(sent[0].open->votes == 0b011U);
    BOOST_REQUIRE_EQUAL(sent[0].open->bids.size(), 1U);
    BOOST_TEST(sent[0].open->bids[0].node.value == 1U);
    BOOST_TEST(stand.clients.has_bid());
}

// Regression: two holders in one epoch.
BOOST_AUTO_TEST_CASE(a_duplicate_token_changes_nothing) {
    Stand stand;
    stand.with_work();
    stand.take(stand.open_by_other(5));
    stand.take(stand.open_by_other(5));
    BOOST_TEST(stand.acts<SendLink>().empty());
    stand.take(stand.open_by_other(4));
    BOOST_TEST(stand.acts<SendLink>().empty());
    BOOST_TEST(!stand.token_handler.holds());
    stand.take(Stand::parked(8));
    BOOST_TEST(stand.token_handler.holds());
    stand.take(Stand::parked(8));
    BOOST_TEST(stand.token_handler.holds());
}

// Two traps: a timeout is wrong, so there is a second token while the first one travels; tokens that were queued for a
// dead successor reach its next life.
BOOST_AUTO_TEST_CASE(a_token_of_another_epoch_changes_nothing) {
    Stand stand;
    for (const std::uint64_t epoch : {0, 2}) {
        stand.take(Stand::parked(5, epoch));
        BOOST_TEST(!stand.token_handler.holds());
        BOOST_TEST(stand.acts<SendLink>().empty());
    }
    stand.take(Stand::parked(1));
    BOOST_TEST(stand.token_handler.holds());
}

// Regression: a token that was sent is assumed to have been delivered.
BOOST_AUTO_TEST_CASE(a_hop_is_resent_as_it_was_until_its_own_ack_comes) {
    Stand stand;
    stand.take(stand.open_by_other(5));
    const auto first = stand.sent();
    stand.wait(stand.context.config.timing.hop_resend);
    BOOST_TEST((stand.sent() == first));
    for (const auto& ack : {HopAck{{1}, {5}}, HopAck{{2}, {6}}}) {
        stand.token_handler.hop_acked(ack);
        stand.wait(stand.context.config.timing.hop_resend);
        BOOST_TEST((stand.sent() == first));
    }
    stand.token_handler.hop_acked({{1}, {6}});
    stand.wait(1h);
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST(!stand.token_handler.take_suspicion().has_value());
}

BOOST_AUTO_TEST_CASE(a_hop_that_is_never_acked_ends_the_epoch) {
    Stand stand;
    stand.take(stand.open_by_other(5));
    stand.wait(stand.context.config.timing.token_timeout);
    const auto warning = stand.token_handler.take_suspicion();
    BOOST_REQUIRE(warning);
    BOOST_TEST((warning->reason == SuspectReason::token_overdue));
    BOOST_TEST(warning->about.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_round_is_written_before_the_token_is_forwarded) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].open->bids.empty());  // the own bid stays at home
    auto token = stand.open_by_self(5);
    token.open->bids.push_back(bid_of(2, {{0, hello("other", 3)}}));
    stand.take(std::move(token));
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST(stand.acts<MakeDurable>().empty());
    const auto before = stand.context.tip.round;
    stand.forget();
    stand.token_handler.round_written();
    BOOST_TEST((stand.context.tip.round == before.next()));
    BOOST_TEST(stand.acts<MakeDurable>().size() == 1U);
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].closed.back().result->round.value == before.value + 1);
    BOOST_TEST(stand.acts<ReplyClient>().empty());  // not durable yet
}

BOOST_AUTO_TEST_CASE(a_fenced_decide_ends_the_epoch_and_forwards_nothing) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    stand.take(stand.open_by_self(5));
    const auto before = stand.context.tip.round;
    stand.forget();
    stand.token_handler.round_refused(DecideRefusal::epoch_must_end);
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST((stand.context.tip.round == before));
    BOOST_REQUIRE(stand.token_handler.take_suspicion().has_value());
    stand.token_handler.end();
    stand.token_handler.check_invariants();
    BOOST_TEST(stand.clients.has_bid());  // it is bid again in the next epoch
}

BOOST_AUTO_TEST_CASE(a_full_disk_is_told_to_all_and_the_token_goes_on) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    stand.take(stand.open_by_self(5));
    stand.forget();
    stand.token_handler.round_refused(DecideRefusal::disk_full);
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].closed.back().disk_full);
    BOOST_REQUIRE_EQUAL(stand.acts<ReplyClient>().size(), 1U);
    BOOST_TEST((std::get<Reject>(stand.acts<ReplyClient>()[0].reply).code == RejectCode::disk_full));
}

BOOST_AUTO_TEST_CASE(a_round_without_every_vote_is_not_elected) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    auto token = stand.open_by_self(5);
    token.open->votes = 0b001;
    stand.take(token);
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST(stand.token_handler.take_suspicion().has_value());
}

BOOST_AUTO_TEST_CASE(a_round_with_a_vote_from_outside_the_view_is_not_elected) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    auto token = stand.open_by_self(5);
    token.open->votes |= bit_of(NodeId{7});
    stand.take(token);
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST(stand.token_handler.take_suspicion().has_value());
}

BOOST_AUTO_TEST_SUITE_END()
