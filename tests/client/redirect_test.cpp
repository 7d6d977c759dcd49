// Tests which address a client uses when it reconnects to the holder. See also tests/traces/sessions/redirect.trace.
#include "client/src/session/holder_redirect.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

namespace {

/// Where a client at `named[0]` goes. Empty: it stays.
std::string target_for(const std::vector<std::string>& named, const std::vector<std::string>& living,
                       const std::string& holder) {
    HolderRedirect following{named};
    following.set_living_nodes(living);
    for (std::size_t ack = 0; ack < HolderRedirect::same_holder_acks_min; ++ack)
        following.acked(holder, named[0], Instant{2s});
    return following.target().value_or("");
}

}  // namespace

BOOST_AUTO_TEST_SUITE(redirect_to_the_holder)

BOOST_AUTO_TEST_CASE(a_redirect_uses_the_address_that_the_user_configured) {
    const std::vector<std::string> own_ports{"172.18.0.2:5000", "172.18.0.3:5001"};
    const std::vector<std::string> one_port{"172.18.0.2:5000", "172.18.0.3:5000"};
    BOOST_TEST(target_for({"localhost:5000", "localhost:5001"}, own_ports, own_ports[1]) == "localhost:5001");
    BOOST_TEST(target_for({"localhost:5000"}, own_ports, own_ports[1]) == own_ports[1]);
    BOOST_TEST(target_for({"a:5001", "b:5001"}, own_ports, own_ports[1]) == own_ports[1]);
    BOOST_TEST(target_for({"node:5000"}, one_port, one_port[1]) == one_port[1]);
    BOOST_TEST(target_for({"localhost:5001"}, own_ports, own_ports[1]) == "");
    BOOST_TEST(target_for({"localhost:5000"}, own_ports, "10.0.0.1:5002") == "");
}

BOOST_AUTO_TEST_SUITE_END()
