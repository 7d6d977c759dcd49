// The ring waits for a node whose ledger is slow, but not for one that is frozen or whose ledger hangs.
#include "ring/core/ledger_wait.hpp"
#include "tests/ring/core/fixtures/ring_checks.hpp"

namespace anel::testing {

BOOST_AUTO_TEST_SUITE(slow_ledger)

using namespace std::chrono_literals;

/// Node 4 was killed a second ago, and node 0 waits for a grant that takes 5 s.
struct SlowGrant {
    SlowGrant() {
        ring.boot_all();
        ring.run(2s);
        epoch = ring.status(0).view->epoch;
        ring.ledger_delay = 5s;
        ring.kill(4);
        ring.run(1s);
        BOOST_REQUIRE((ring.status(0).phase == Phase::granting));
    }
    void check_one_grant_forms_a_ring_of(std::size_t members) {
        ring.run(10s);  // the members read the ledger as slowly
        check_one_ring(ring, members);
        BOOST_TEST((ring.ledger.tip().epoch == epoch.next()));
    }

    SmallRing ring{5};
    Epoch epoch;
};

BOOST_FIXTURE_TEST_CASE(a_slow_grant_causes_neither_a_rival_grant_nor_rejected_clients, SlowGrant) {
    for (std::uint64_t id = 1; id < 4; ++id) BOOST_TEST((ring.status(id).phase == Phase::seeking));
    ring.send_request(2, "c", hello("tea", 7));
    check_one_grant_forms_a_ring_of(4);
    BOOST_TEST(ring.replies_at<Reject>(2, "c").empty());
    BOOST_TEST((ring.status(0).overdue_after == 300ms));
}

BOOST_FIXTURE_TEST_CASE(a_node_that_starts_during_the_grant_is_in_the_new_view, SlowGrant) {
    ring.boot(4);
    check_one_grant_forms_a_ring_of(5);
}

BOOST_FIXTURE_TEST_CASE(nodes_that_die_or_freeze_during_the_grant_are_not_in_the_new_view, SlowGrant) {
    ring.kill(3);
    const auto frozen = ring.freeze(2);
    check_one_grant_forms_a_ring_of(2);
}

BOOST_FIXTURE_TEST_CASE(a_candidate_that_freezes_is_replaced_within_a_second, SlowGrant) {
    const auto frozen = ring.freeze(0);
    ring.ledger_delay = {};
    ring.run(1s);
    check_one_ring(ring, 3);
}

BOOST_FIXTURE_TEST_CASE(nodes_wait_for_a_grant_as_long_as_its_syncs_keep_completing, SlowGrant) {
    ring.delayed.clear();
    ring.ledger_delay = {};
    for (int sync = 0; sync < 15; ++sync) {
        ring.run(2s);
        ring.step({0}, SyncEnded{2s});
    }
    BOOST_TEST(ring.running() == 0U);
    ring.run(10s);
    BOOST_TEST(ring.running() == 3U);
}

BOOST_AUTO_TEST_CASE(timeouts_adapt_to_a_persistently_slow_ledger_but_not_to_a_single_outage) {
    LedgerWait wait;
    Instant now{100s};
    wait.progressed(300s, now += 300s);
    wait.progressed(299s, now);  // on another thread
    BOOST_TEST((wait.scaled(9s) == 9s));
    wait.progressed(60s, now += 60s);
    BOOST_TEST((wait.scaled(9s) == 180s));
    wait.progressed(1ms, now += 31s);
    BOOST_TEST((wait.scaled(9s) == 9s));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
