// When the token handler spills a bid to a file, and what it does if that file is lost.
#include "tests/unit/core/fixtures/token_fixture.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_bids)

namespace {

NodeConfig placing(std::size_t from) {
    auto config = three_node_config(1);
    config.spill_bids_from = from;
    return config;
}

}  // namespace

BOOST_AUTO_TEST_CASE(only_large_bids_are_spilled_to_files) {
    for (const auto& [from, spilled] :
         {std::pair{std::size_t{1}, true}, {std::size_t{1'000'000}, false}, {std::size_t{0}, false}}) {
        TokenFixture idle{placing(from)};
        idle.receive_token(idle.opened_by_other(5));  // nothing to bid
        BOOST_TEST(!idle.actions_of<SendLink>().at(0).spill_bid);
        TokenFixture fixture{placing(from)};
        fixture.queue_batch();
        fixture.receive_token(fixture.opened_by_other(8));
        BOOST_TEST(fixture.actions_of<SendLink>().at(0).spill_bid == spilled);
        fixture.wait(fixture.context.config.timing.hop_resend);
        BOOST_TEST(fixture.actions_of<SendLink>().at(0).spill_bid == spilled);  // resent as it was
    }
}

BOOST_AUTO_TEST_CASE(a_lost_bid_file_ends_the_epoch_without_writing_the_round) {
    TokenFixture fixture;
    auto token = fixture.opened_by_self(3);
    auto lost = bid_of(2, {{1, Blob::copy("three")}});
    lost.spilled = SpilledBytes{5, 7};
    lost.chunks.clear();
    token.open->bids = {bid_of(0, {{1, Blob::copy("one")}}), lost};
    fixture.receive_token(std::move(token));
    BOOST_TEST(fixture.actions_of<DecideRound>().empty());
    BOOST_TEST(fixture.sent_tokens().empty());
    const auto warning = fixture.token_handler.take_suspicion();
    BOOST_REQUIRE(warning.has_value());
    BOOST_TEST((warning->reason == SuspectReason::bid_lost));
    BOOST_TEST(warning->about.value == 2U);
}

BOOST_AUTO_TEST_CASE(bids_travel_on_the_token_for_a_while_after_a_bid_file_is_lost) {
    for (const bool a_while_ago : {false, true}) {
        TokenFixture fixture{placing(1)};
        fixture.queue_batch();
        fixture.context.bid_was_lost();
        if (a_while_ago) fixture.tick(fixture.context.config.timing.token_timeout * 200);
        fixture.receive_token(fixture.opened_by_other(5));
        BOOST_TEST(fixture.actions_of<SendLink>().at(0).spill_bid == a_while_ago);
    }
}

BOOST_AUTO_TEST_SUITE_END()
