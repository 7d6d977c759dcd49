// A repeated line is logged at most once in each period.
#include <boost/test/unit_test.hpp>

#include "common/base/log_limit.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(log_limit)

BOOST_AUTO_TEST_CASE(a_repeated_log_line_is_suppressed_for_a_few_seconds) {
    LogLimit limit;
    const Instant start{1000s};
    BOOST_TEST((limit.may_log(start) == 0U));
    for (int line = 1; line <= 3; ++line) BOOST_TEST(!limit.may_log(start + line * 1s).has_value());
    BOOST_TEST((limit.may_log(start + 5s) == 3U));
    BOOST_TEST(!limit.may_log(start + 6s).has_value());
    BOOST_TEST((limit.may_log(start + 60s) == 1U));
}

BOOST_AUTO_TEST_CASE(each_topic_has_its_own_period_and_their_number_is_limited) {
    LogLimit limit{10s, 2};
    BOOST_TEST((limit.may_log(Instant{0s}, "a") == 0U));
    BOOST_TEST((limit.may_log(Instant{5s}, "b") == 0U));
    BOOST_TEST(!limit.may_log(Instant{9s}, "c").has_value());
    BOOST_TEST(!limit.may_log(Instant{10s}, "b").has_value());
    BOOST_TEST((limit.may_log(Instant{10s}, "c") == 2U));
    BOOST_TEST(!limit.may_log(Instant{10s}, "a").has_value());
}

BOOST_AUTO_TEST_SUITE_END()
