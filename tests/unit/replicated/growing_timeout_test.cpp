// The adaptive timeout for requests to the replicated log's servers.
#include "ring/services/replicated/growing_timeout.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(growing_timeout)

BOOST_AUTO_TEST_CASE(an_election_changes_nothing_and_neither_do_refusals) {
    GrowingTimeout timeout{500ms};
    for (int request = 0; request < 8; ++request) timeout.unanswered(timeout.get());
    for (int request = 0; request < 1000; ++request) timeout.unanswered(100ms);
    BOOST_TEST((timeout.get() == 500ms));
}

BOOST_AUTO_TEST_CASE(it_grows_until_slow_servers_answer_and_shrinks_when_they_are_quick_again) {
    GrowingTimeout timeout{500ms};
    for (auto waited = 0ms; timeout.get() < 3s; timeout.unanswered(timeout.get())) {
        waited += timeout.get();
        BOOST_REQUIRE(waited < 30s);
    }
    timeout.answered(3s);
    BOOST_TEST((timeout.get() == 6s));
    for (int request = 0; request < 10; ++request) timeout.answered(1ms);
    BOOST_TEST((timeout.get() == 500ms));
}

BOOST_AUTO_TEST_CASE(a_long_outage_is_forgotten_with_the_first_answer) {
    GrowingTimeout timeout{500ms};
    for (int request = 0; request < 1000; ++request) timeout.unanswered(timeout.get());
    BOOST_TEST((timeout.get() == 10s));
    timeout.answered(1ms);
    BOOST_TEST((timeout.get() == 500ms));
}

BOOST_AUTO_TEST_SUITE_END()
