// Session behavior that is specific to the C++ library. The traces in tests/traces/sessions cover the rest.
#include "tests/client/session_fixture.hpp"

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(session)

BOOST_AUTO_TEST_CASE(a_session_reports_all_messages_of_one_ack_in_a_single_action) {
    SessionFixture world;
    for (int number = 0; number < 12; ++number) BOOST_REQUIRE(push(world.session, 1, "x"));
    world.tick();
    world.connect();
    world.welcome(0);
    world.ack(9);
    BOOST_TEST((world.outcomes.size() == 9U && world.runs == 1U));
    world.reply(Ack{"tea", {12}, {41}, {9}, {{{20}, 1}, {{40}, 2}}});
    BOOST_TEST((world.outcomes.size() == 12U && world.runs == 2U));
}

BOOST_AUTO_TEST_CASE(a_push_is_refused_with_would_block_when_the_window_is_full) {
    SessionFixture world;
    for (int number = 0; number < 64; ++number) BOOST_REQUIRE(push(world.session, 1, "x"));
    BOOST_TEST((push(world.session, 1, "x").error().code == Code::would_block));
}

BOOST_AUTO_TEST_CASE(a_session_tries_the_next_node_while_a_name_lookup_is_pending) {
    SessionFixture world;
    world.tick();
    world.step(LookingUp{"slow.example"});
    world.tick(500ms);
    BOOST_TEST(world.session.node() == "1:1");
    BOOST_TEST(world.session.last_error()->text == "the name 'slow.example' was not resolved in time (at 0:1)");
    world.step(LookingUp{"quick.example"});
    world.tick(400ms);
    world.step(LookedUp{});
    BOOST_TEST(world.session.node() == "1:1");
    world.tick(100ms);
    BOOST_TEST(world.session.last_error()->text == "the connection timed out (at 1:1)");
}

BOOST_AUTO_TEST_SUITE_END()
