// Candidates take turns proposing a new epoch, so that they rarely compete.
#include <boost/test/data/test_case.hpp>

#include "tests/ring/core/fixtures/small_ring.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(calling)

namespace {

const Duration stagger = NodeConfig{}.timing.call_stagger;
constexpr Duration moment{1};

}  // namespace

// Regression: all candidates call at the same time, and none answers.
BOOST_DATA_TEST_CASE(isolated_candidates_call_for_a_new_epoch_one_after_another,
                     boost::unit_test::data::xrange(std::uint64_t{5}), candidate) {
    SmallRing ring{5};
    ring.boot_all();
    for (const auto& [id, host] : ring.hosts) ring.isolated.insert(id);
    if (candidate > 0) {
        ring.run(stagger * candidate - moment);
        BOOST_TEST((ring.status(candidate).phase == Phase::seeking));
    }
    ring.run(moment);
    BOOST_TEST((ring.status(candidate).phase == Phase::calling));
}

/// A dead node is no reason to wait: who comes behind it moves up.
BOOST_AUTO_TEST_CASE(a_candidate_does_not_wait_for_the_turn_of_a_dead_node) {
    SmallRing ring{5};
    ring.boot_all();
    ring.run(2s);
    BOOST_REQUIRE_EQUAL(ring.running(), 5U);
    for (const std::uint64_t id : {1, 2, 3, 4})
        ring.isolated.insert({id});  // each hears of the death by its own link alone
    ring.kill(0);
    ring.deliver();
    BOOST_REQUIRE((ring.status(1).phase == Phase::seeking));
    ring.step({1}, Ticked{});
    ring.deliver();
    BOOST_TEST((ring.status(1).phase == Phase::calling));
}

BOOST_AUTO_TEST_SUITE_END()
