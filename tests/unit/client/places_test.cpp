// A client shows what it last knew, and what it does if the ledger does not contain that.
#include <boost/test/unit_test.hpp>

#include "tests/unit/client/world.hpp"

using namespace anel;
using namespace anel::client;

BOOST_AUTO_TEST_SUITE(places)

namespace {

/// Message 1 is acked, and message 2 is in flight when the link drops.
void lose_link_after_an_ack(World& world) {
    world.begin();
    world.push("acked");
    world.ack(1);
    world.push("in flight");
    world.step(Disconnected{"gone"});
    world.forget_sent();
}

void refuse_the_place(World& world, std::uint64_t first_lost) {
    world.tick(std::chrono::milliseconds{400});
    world.step(Connected{});
    world.reply(NodesReply{world.ledger, {}});
    world.reject(first_lost, RejectCode::other_history);
}

/// Of two nodes, the second lacks the place, and the first is silent. A lap takes 0.8 s.
void laps_beside_a_silent_node(World& world, int laps) {
    for (int lap = 0; lap < laps && world.lost.empty(); ++lap) {
        refuse_the_place(world, 0);
        world.tick(std::chrono::milliseconds{400});
        world.step(Disconnected{"refused"});
    }
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_hello_shows_the_last_ack_and_a_descendant_that_has_it_is_followed) {
    World world;
    lose_link_after_an_ack(world);
    world.ledger = descendant_of(world.ledger, 77);
    world.meet(1);
    BOOST_TEST((world.shown == Cursor{{5}, {101}, 201}));
    world.ack(2);
    BOOST_TEST((world.session.outbox().place == Cursor{world.ledger, {102}, 202}));
    BOOST_TEST(world.lost.empty());
}

BOOST_AUTO_TEST_CASE(a_named_address_that_leads_to_another_ring_is_passed_over) {
    World world;
    lose_link_after_an_ack(world);
    world.ledger = LedgerId{UINT64_MAX};
    world.meet(1);
    BOOST_TEST(world.pushes.empty());
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1, 2}));
    BOOST_TEST(world.session.trouble().starts_with("other_ledger: 1 is a node of another ring"));
}

BOOST_AUTO_TEST_CASE(a_node_that_lacks_the_place_is_passed_over_if_another_one_has_it) {
    World world;
    lose_link_after_an_ack(world);
    refuse_the_place(world, 0);
    refuse_the_place(world, 0);
    world.tick(std::chrono::milliseconds{400});
    world.meet(1);
    world.ack(2);
    BOOST_TEST(is_durable(world, 2));
    BOOST_TEST(world.lost.empty());
}

BOOST_AUTO_TEST_CASE(a_silent_node_gets_ten_seconds_which_begin_again_if_it_answers_without_a_verdict) {
    World world{2};
    lose_link_after_an_ack(world);
    laps_beside_a_silent_node(world, 12);
    refuse_the_place(world, 0);
    world.tick(std::chrono::milliseconds{400});
    world.step(Connected{});
    world.reject(0, RejectCode::no_ring);
    laps_beside_a_silent_node(world, 13);
    BOOST_TEST(world.lost.empty());
    laps_beside_a_silent_node(world, 1);
    BOOST_TEST(world.lost.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_ledger_that_was_left_is_passed_over_and_is_not_waited_for) {
    World world{2};
    lose_link_after_an_ack(world);
    const auto parent = world.ledger;
    world.ledger = descendant_of(parent, 77);
    world.meet(1);
    world.step(Disconnected{"gone"});
    world.forget_sent();
    world.ledger = parent;
    world.tick(std::chrono::milliseconds{400});
    world.meet(1);
    BOOST_TEST(world.pushes.empty());
    BOOST_TEST(world.session.trouble().starts_with("other_ledger: 0 runs on a folder from before a restore"));
    world.ledger = descendant_of(parent, 78);
    refuse_the_place(world, 0);
    world.ledger = parent;
    world.tick(std::chrono::milliseconds{400});
    world.meet(1);
    world.ledger = descendant_of(parent, 78);
    refuse_the_place(world, 0);
    BOOST_TEST(world.lost.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_loss_is_told_once_and_later_messages_go_out_under_a_new_instance) {
    World world;
    lose_link_after_an_ack(world);
    world.push("later");
    for (int node = 0; node < 3; ++node) refuse_the_place(world, 90);
    BOOST_TEST((world.lost == std::vector<Lost>{{Sequence{90}, {101}, "why"}}));
    BOOST_TEST(is_unknown(world, 2));
    world.meet(0);
    BOOST_TEST((world.hellos.back() == HelloRequest{"tea", {8}, {0}}));
    BOOST_TEST((world.shown == Cursor{{5}, {89}, 0}));
    BOOST_TEST((world.pushes.at(0).payloads == std::vector<std::string>{"later"}));
}

BOOST_AUTO_TEST_CASE(a_session_that_has_less_than_was_acked_is_a_loss_too) {
    World world{1};
    lose_link_after_an_ack(world);
    world.tick(std::chrono::milliseconds{400});
    world.meet(0);
    BOOST_TEST(world.lost.size() == 1U);
    BOOST_TEST(world.pushes.empty());
}

BOOST_AUTO_TEST_SUITE_END()
