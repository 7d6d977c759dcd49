// When the token handler spills a bid to a file, and what it does if that file is lost.
#include "tests/unit/core/world/stand.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_bids)

namespace {

NodeConfig placing(std::size_t from) {
    auto config = one_of_three(1);
    config.spill_bids_from = from;
    return config;
}

}  // namespace

BOOST_AUTO_TEST_CASE(only_large_bids_are_spilled_and_none_where_it_is_switched_off) {
    for (const auto& [from, spilled] :
         {std::pair{std::size_t{1}, true}, {std::size_t{1'000'000}, false}, {std::size_t{0}, false}}) {
        Stand idle{placing(from)};
        idle.take(idle.open_by_other(5));  // nothing to bid
        BOOST_TEST(!idle.acts<SendLink>().at(0).spill_bid);
        Stand stand{placing(from)};
        stand.with_work();
        stand.take(stand.open_by_other(8));
        BOOST_TEST(stand.acts<SendLink>().at(0).spill_bid == spilled);
        stand.wait(stand.context.config.timing.hop_resend);
        BOOST_TEST(stand.acts<SendLink>().at(0).spill_bid == spilled);  // resent as it was
    }
}

BOOST_AUTO_TEST_CASE(a_spilled_bid_that_is_lost_ends_the_epoch_and_none_of_its_round_is_written) {
    Stand stand;
    auto token = stand.open_by_self(3);
    auto lost = bid_of(2, {{1, Blob::copy("three")}});
    lost.spilled = SpilledBytes{5, 7};
    lost.chunks.clear();
    token.open->bids = {bid_of(0, {{1, Blob::copy("one")}}), lost};
    stand.take(std::move(token));
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST(stand.sent().empty());
    const auto warning = stand.token_handler.take_suspicion();
    BOOST_REQUIRE(warning.has_value());
    BOOST_TEST((warning->reason == SuspectReason::bid_lost));
    BOOST_TEST(warning->about.value == 2U);
}

BOOST_AUTO_TEST_CASE(after_a_lost_bid_bids_travel_for_a_while) {
    for (const bool a_while_ago : {false, true}) {
        Stand stand{placing(1)};
        stand.with_work();
        stand.context.bid_was_lost();
        if (a_while_ago) stand.tick(stand.context.config.timing.token_timeout * 200);
        stand.take(stand.open_by_other(5));
        BOOST_TEST(stand.acts<SendLink>().at(0).spill_bid == a_while_ago);
    }
}

BOOST_AUTO_TEST_SUITE_END()
