// The adaptive timeout for requests to the replicated log's servers.
#include "store/replication/growing_timeout.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(growing_timeout)

BOOST_AUTO_TEST_CASE(server_elections_and_rejected_requests_do_not_change_the_timeout) {
    GrowingTimeout timeout{500ms};
    for (int request = 0; request < 8; ++request) timeout.unanswered(timeout.get());
    for (int request = 0; request < 1000; ++request) timeout.unanswered(100ms);
    BOOST_TEST((timeout.get() == 500ms));
}

BOOST_AUTO_TEST_CASE(the_timeout_adapts_to_the_response_time_of_the_servers) {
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

BOOST_AUTO_TEST_CASE(the_first_reply_after_a_long_outage_resets_the_timeout) {
    GrowingTimeout timeout{500ms};
    for (int request = 0; request < 1000; ++request) timeout.unanswered(timeout.get());
    BOOST_TEST((timeout.get() == 10s));
    timeout.answered(1ms);
    BOOST_TEST((timeout.get() == 500ms));
}

BOOST_AUTO_TEST_SUITE_END()
