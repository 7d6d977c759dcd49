// Regression tests for how a node recovers after rejecting requests, and for delayed hellos.
#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(clients_recovery)

namespace {

void send_request(ClientsFixture& fixture, const std::string& from, const std::string& text) {
    fixture.arrive(from, Blob::copy(text));
}

std::string answers(ClientsFixture& fixture) {
    std::string all;
    for (const auto& reply : fixture.take_replies()) {
        all += reply.connection.routing_id + " " + std::string{as_text(encode(reply.reply))}.substr(0, 3) + ";";
    }
    return all;
}

NodeConfig small_node() {
    auto config = three_node_config();
    config.pending_bytes = 300;
    return config;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_node_accepts_plain_text_again_after_the_ring_comes_back) {
    ClientsFixture fixture{small_node()};
    send_request(fixture, "a", "one");
    fixture.run();
    BOOST_TEST(answers(fixture) == "a OK ;");
    send_request(fixture, "b", std::string(150, 'b'));
    send_request(fixture, "c", std::string(150, 'c'));
    BOOST_TEST(answers(fixture) == "c ERR;");
    fixture.clients.refuse_all(RejectCode::no_ring, "no ring");
    BOOST_TEST(answers(fixture) == "b ERR;");
    fixture.clients.accept_all();
    fixture.view_change();
    fixture.run();
    for (const auto* name : {"d", "e", "f"}) {
        send_request(fixture, name, std::string{"text "} + name);
        fixture.run();
        BOOST_TEST(answers(fixture) == std::string{name} + " OK ;");
    }
}

BOOST_AUTO_TEST_CASE(a_node_accepts_plain_text_again_after_disk_space_is_freed) {
    ClientsFixture fixture{small_node()};
    send_request(fixture, "a", "one");
    fixture.run();
    BOOST_TEST(answers(fixture) == "a OK ;");
    send_request(fixture, "b", std::string(150, 'b'));
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    send_request(fixture, "c", std::string(150, 'c'));
    fixture.clients.bid_round_closed(true);
    BOOST_TEST(answers(fixture) == "c ERR;b ERR;");
    for (const auto* name : {"d", "e", "f"}) {
        send_request(fixture, name, std::string{"text "} + name);
        fixture.run();
        BOOST_TEST(answers(fixture) == std::string{name} + " OK ;");
    }
}

BOOST_AUTO_TEST_CASE(a_batch_can_be_resent_after_the_batch_behind_it_was_too_large) {
    auto config = three_node_config();
    config.client_limits = {.message_bytes = 1000, .batch_bytes = 4000, .window_bytes = 8000};
    ClientsFixture fixture{config};
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"A"}));
    fixture.arrive("c", push("id", 7, 2, {std::string(1001, 'x')}));
    static_cast<void>(fixture.take_replies());
    fixture.clients.refuse_all(RejectCode::no_ring, "no ring");
    const auto refused = fixture.only_reply<Reject>();
    BOOST_TEST((refused.code == RejectCode::no_ring));
    BOOST_TEST(refused.sequence.value == 1U);
    fixture.clients.accept_all();
    fixture.view_change();
    fixture.run();
    fixture.arrive("c2", hello("id", 7, 1));
    fixture.run();
    static_cast<void>(fixture.take_replies());
    fixture.arrive("c2", push("id", 7, 1, {"A"}));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_delayed_hello_cannot_take_the_session_from_a_newer_instance) {
    ClientsFixture fixture;
    fixture.arrive("old", hello("id", 7));
    fixture.answer_segment_polls();  // proposed; it waits in the queue of this node, which freezes
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    fixture.decide({bid_of(1, {{1, push("id", 7, 1, {"x"})}})});
    fixture.decide({bid_of(1, {{1, hello("id", 8)}})});  // judged by the first life, and so it takes over
    BOOST_REQUIRE(fixture.context.sessions.find("id")->instance.value == 8U);
    fixture.view_change();
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("id")->instance.value == 8U);
    const auto rejects = fixture.take_replies_of<Reject>();
    BOOST_REQUIRE_EQUAL(rejects.size(), 1U);
    BOOST_TEST((rejects.front().code == RejectCode::conflict));
}

BOOST_AUTO_TEST_SUITE_END()
