// Which address a node adopts as its own when it resolves its host name again.
#include <boost/test/unit_test.hpp>

#include "common/os/clock.hpp"
#include "ring/transport/own_host.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(own_host)

BOOST_AUTO_TEST_CASE(a_node_adopts_a_new_ip_address_for_its_host_name) {
    OwnHost host{"node", "10.0.0.1"};
    host.found("10.0.0.2");
    BOOST_TEST(host.numeric() == "10.0.0.2");
    OwnHost ipv6{"node", "fd00::1"};
    ipv6.found("fd00::2");
    BOOST_TEST(ipv6.numeric() == "fd00::2");
}

BOOST_AUTO_TEST_CASE(a_node_does_not_adopt_an_unreachable_address) {
    OwnHost host{"node", "10.0.0.1"};
    for (const auto* other : {"", "127.0.0.1", "::1", "fd00::1"}) {
        host.found(other);
        BOOST_TEST(host.numeric() == "10.0.0.1");
    }
    OwnHost loopback{"node", "127.0.0.1"};
    loopback.found("10.0.0.1");
    BOOST_TEST(loopback.numeric() == "127.0.0.1");
}

BOOST_AUTO_TEST_CASE(a_completed_name_lookup_wakes_the_waiting_thread) {
    OwnHost host{"localhost", "127.0.0.9"};
    host.look_up(steady_now());
    BOOST_TEST(host.numeric() == "127.0.0.9");  // nothing waited for the answer
    PollSet set;
    host.watch(set);
    set.wait(testing::timeout);
    host.receive();
    BOOST_TEST(host.numeric() == "127.0.0.1");
}

BOOST_AUTO_TEST_SUITE_END()
