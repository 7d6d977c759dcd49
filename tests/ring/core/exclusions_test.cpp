// How long a node with failing links is excluded from the ring, and which node gets the blame.
#include <boost/test/unit_test.hpp>

#include "ring/core/membership/exclusions.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(exclusions)

namespace {

constexpr NodeId self{1};
constexpr NodeId other{2};
constexpr NodeId third{3};
constexpr Duration timeout = 300ms;

struct ExclusionsFixture {
    Exclusions out{self};
    Instant now{1s};

    /// Leaves it out once more. @return for how many timeouts it then is.
    std::int64_t again(NodeId node) {
        out.add(node, now, timeout);
        const auto begun = now;
        while (out.has(node, now)) now += timeout;
        return (now - begun) / timeout;
    }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(the_exclusion_doubles_with_each_failure_up_to_64_timeouts, ExclusionsFixture) {
    for (const std::int64_t times : {1, 2, 4, 8, 16, 32, 64, 64, 64}) BOOST_TEST(again(other) == times);
    BOOST_TEST(again(third) == 1);  // each by itself
}

BOOST_FIXTURE_TEST_CASE(an_excluded_node_is_readmitted_exactly_when_its_exclusion_expires, ExclusionsFixture) {
    out.add(other, now, timeout);
    BOOST_TEST(out.has(other, now));
    BOOST_TEST(out.has(other, now + timeout - Duration{1}));
    BOOST_TEST(!out.has(other, now + timeout));
    BOOST_TEST(!out.has(third, now));
}

/// Waiting alone fixes nothing: only a ring with it shows that its links stand.
BOOST_FIXTURE_TEST_CASE(a_working_link_resets_the_exclusion_backoff_but_waiting_does_not, ExclusionsFixture) {
    BOOST_TEST(again(other) == 1);
    now += 3600s;
    BOOST_TEST(again(other) == 2);
    out.link_works(other);
    BOOST_TEST(!out.has(other, now));
    BOOST_TEST(again(other) == 1);
}

BOOST_FIXTURE_TEST_CASE(a_node_blames_itself_if_its_links_to_two_different_nodes_fail, ExclusionsFixture) {
    BOOST_TEST((out.cause_of_dead_link(other) == other));
    BOOST_TEST((out.cause_of_dead_link(other) == other));  // the same one again tells nothing new
    BOOST_TEST((out.cause_of_dead_link(third) == self));
    BOOST_TEST((out.cause_of_dead_link(third) == third));  // said once, it begins anew
    out.own_links_work();
    BOOST_TEST((out.cause_of_dead_link(other) == other));
}

BOOST_FIXTURE_TEST_CASE(a_node_that_blames_itself_stays_out_of_the_ring_temporarily, ExclusionsFixture) {
    BOOST_TEST(!out.keeps_away_until(now));
    out.add(self, now, timeout);
    BOOST_TEST((out.keeps_away_until(now) == now + timeout));
    BOOST_TEST(!out.keeps_away_until(now + timeout));
}

BOOST_AUTO_TEST_SUITE_END()
