// A node waits for a slow NATS server, instead of switching servers or repeating a write forever.
#include <boost/test/unit_test.hpp>

#include <format>

#include "store/replication/nats/nats_socket.hpp"
#include "store/replication/nats/nats_value.hpp"
#include "tests/store/replication/fake_nats.hpp"
#include "tests/support/wait_until.hpp"

namespace anel::testing {
namespace {

using namespace std::chrono_literals;

/// What a server with a working leader and without any keys responds.
std::string healthy_response(std::string_view subject) {
    if (subject.starts_with("$JS.API.STREAM.INFO.")) return R"({"config":{"num_replicas":1},"state":{"last_seq":1}})";
    if (subject.starts_with("$JS.API.STREAM.MSG.GET.")) return R"({"error":{"err_code":10037}})";
    return R"({"seq":1})";
}

}  // namespace

BOOST_AUTO_TEST_SUITE(slow_nats)

BOOST_AUTO_TEST_CASE(a_node_keeps_a_slow_server_as_long_as_that_server_has_a_leader) {
    std::atomic<bool> has_leader = true;
    // This is too slow for the regular probe, so the node keeps comparing the two servers.
    const FakeNats slow{[&](std::string_view subject) {
        return has_leader ? FakeNats::Response{healthy_response(subject), 1500ms}
                          : FakeNats::Response{R"({"error":{"err_code":10008}})"};
    }};
    const FakeNats quick{[](std::string_view subject) { return FakeNats::Response{healthy_response(subject)}; }};
    const auto address = parse_engine_address(std::format("nats://{},{}/orders", slow.address(), quick.address()));
    const NatsConnection connection{*address, std::make_shared<Warnings>(), timeout};
    wait_until([&] { return quick.closed_connections() > 0 || connection.openings() > 1; });
    BOOST_TEST(connection.openings() == 1U);
    has_leader = false;
    wait_until([&] { return connection.openings() > 1; });
}

BOOST_AUTO_TEST_CASE(a_node_does_not_switch_servers_if_the_leader_is_slow_through_all_of_them) {
    const NatsReach complete{.leader = "s1", .log = true, .keys = true};
    BOOST_TEST(!complete.is_better_than({.leader = "s1", .log = false, .keys = true}));
    BOOST_TEST(complete.is_better_than({.leader = "s0", .log = false, .keys = true}));
    BOOST_TEST(complete.is_better_than({.leader = "s1", .log = true, .keys = false}));
}

/// Regression: each renewal of the key lease reads quickly, and then abandons its write just before the ack arrives.
BOOST_AUTO_TEST_CASE(a_key_update_succeeds_even_if_it_always_exceeds_the_initial_timeout) {
    const FakeNats server{[](std::string_view subject) {
        return FakeNats::Response{healthy_response(subject), subject.starts_with("anel.") ? 6s : 0s};
    }};
    const auto address = parse_engine_address(std::format("nats://{}/orders", server.address()));
    const auto connection = std::make_shared<NatsConnection>(*address, std::make_shared<Warnings>());
    NatsValue keys{connection, *address, LedgerId{1}, ""};
    wait_until([&] { return keys.read().has_value() && keys.replace(0, "lease").value_or(false); });
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
