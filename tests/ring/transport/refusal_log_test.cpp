// Every refused connection is counted, but each address is logged at most once a minute.
#include <boost/test/unit_test.hpp>
#include <format>
#include <vector>

#include "ring/transport/guard/refusal_log.hpp"

using namespace anel;
using namespace std::chrono_literals;

namespace {

struct LoggedRefusals {
    std::vector<std::string> lines;
    RefusalLog log;

    bool is_logged(const std::string& address, std::chrono::seconds at,
                   RefusalLog::Reason reason = &RefusalCounters::unknown_key) {
        const auto before = lines.size();
        log.add(reason, address, "why", Instant{at});
        for (const auto& line : log.take_lines()) lines.push_back(line);
        return lines.size() > before;
    }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(refusal_log, LoggedRefusals)

BOOST_AUTO_TEST_CASE(a_refused_address_is_logged_at_most_once_a_minute) {
    BOOST_TEST(is_logged("192.0.2.1", 0s));
    BOOST_TEST(!is_logged("192.0.2.1", 1s, &RefusalCounters::no_node));
    BOOST_TEST(!is_logged("::ffff:192.0.2.1", 59s));  // as a socket for both IPv4 and IPv6 sees it
    BOOST_TEST(is_logged("::ffff:192.0.2.1", 60s));
    BOOST_TEST(is_logged("2001:db8::1", 60s));
    const std::vector<std::string> expected{"refused 192.0.2.1: why",
                                            "refused 192.0.2.1: why; 2 other refusals since this was last logged",
                                            "refused 2001:db8::1: why"};
    BOOST_TEST(lines == expected, boost::test_tools::per_element());
    BOOST_TEST(log.counters().unknown_key == 4U);
    BOOST_TEST(log.counters().no_node == 1U);
}

BOOST_AUTO_TEST_CASE(at_most_ten_addresses_are_logged_in_any_minute) {
    BOOST_TEST(is_logged("192.0.2.1", 0s));
    for (int host = 2; host <= 10; ++host) BOOST_TEST(is_logged(std::format("192.0.2.{}", host), 59s));
    BOOST_TEST(!is_logged("192.0.2.11", 59s));
    BOOST_TEST(!is_logged("192.0.2.2", 61s));
    BOOST_TEST(is_logged("192.0.2.1", 61s));
    BOOST_TEST(!is_logged("192.0.2.11", 61s));
    BOOST_TEST(is_logged("192.0.2.2", 119s));
}

BOOST_AUTO_TEST_CASE(an_early_port_probe_does_not_use_up_the_hint_for_its_address) {
    for (const int minutes : {0, 9, 10, 11}) log.add_hint("192.0.2.7", "hint", Instant{std::chrono::minutes{minutes}});
    BOOST_TEST(log.take_lines().size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_hint_does_not_hide_another_for_the_same_address) {
    for (const auto* hint : {"wrong port", "wrong socket", "wrong port"}) log.add_hint("192.0.2.7", hint);
    BOOST_TEST(log.take_lines().size() == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
