// Regression tests and edge cases for how a node handles client requests.
#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(clients_errors)

namespace {

NodeConfig small() {
    auto config = three_node_config();
    config.client_limits = {.message_bytes = 1000, .batch_bytes = 4000, .window_bytes = 8000};
    return config;
}

}  // namespace

BOOST_AUTO_TEST_CASE(batches_after_a_malformed_one_are_dropped_silently) {
    ClientsFixture fixture{small()};
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {std::string(1001, 'x')}));
    fixture.arrive("c", push("id", 7, 2, {"y"}));
    fixture.arrive("c", push("id", 7, 3, {"z"}));
    const auto rejects = fixture.take_replies_of<Reject>();
    BOOST_REQUIRE_EQUAL(rejects.size(), 1U);
    BOOST_TEST((rejects.front().code == RejectCode::too_large));
}

BOOST_AUTO_TEST_CASE(a_push_and_a_bye_in_the_same_bid_are_both_acked) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.arrive("c", bye("id", 7));
    fixture.run();
    bool acked = false;
    bool has_bye_reply = false;
    for (const auto& reply : fixture.take_replies()) {
        acked |= std::holds_alternative<Ack>(reply.reply);
        has_bye_reply |= std::holds_alternative<ByeReply>(reply.reply);
        BOOST_TEST(!std::holds_alternative<Reject>(reply.reply));
    }
    BOOST_TEST(fixture.context.tip.sequence.value == 1U);  // it is in the file, so no answer may say that it is not
    BOOST_TEST(acked);
    BOOST_TEST(has_bye_reply);
}

BOOST_AUTO_TEST_CASE(a_batch_that_is_decided_after_a_no_ring_reject_does_not_block_later_batches) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x", "y", "z"}));
    auto bid = fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true});
    BOOST_REQUIRE(bid);
    fixture.clients.refuse_all(RejectCode::no_ring, "no ring");
    static_cast<void>(fixture.take_replies());
    fixture.clients.accept_all();
    fixture.decide({*bid});  // the others decided it; this node learns of it from the ledger
    fixture.view_change();
    fixture.make_durable();
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 3U);
    fixture.arrive("c", push("id", 7, 4, {"next"}));
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Ack>().size() == 1U, "the next batch is taken and acked");
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == 4U);
}

BOOST_AUTO_TEST_CASE(a_client_that_moves_to_another_node_gets_its_welcome_first) {
    ClientsFixture fixture;
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    fixture.make_durable();
    fixture.arrive("c", hello("id", 7, 1));
    // Only now this node hears of what the client wrote through another one.
    fixture.decide({bid_of(1, {{1, push("id", 7, 1, {"a"})}})});
    fixture.make_durable();
    BOOST_TEST(fixture.take_replies().empty());
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 1U);
    // It had no ack from there, so it sends the message again.
    fixture.arrive("c", push("id", 7, 1, {"a"}));
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_client_can_reconnect_and_resume_while_its_old_batch_is_still_queued) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"a"}));
    // Through another node the client wrote on.
    fixture.decide({bid_of(1, {{1, push("id", 7, 1, {"a", "b", "c"})}})});
    fixture.make_durable();
    static_cast<void>(fixture.take_replies());
    fixture.arrive("c", hello("id", 7, 3));
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 3U);
    fixture.arrive("c", push("id", 7, 4, {"d"}));
    for (const auto& reply : fixture.take_replies()) BOOST_TEST(!std::holds_alternative<Reject>(reply.reply));
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == 4U);
}

BOOST_AUTO_TEST_CASE(a_bid_from_a_clients_old_session_does_not_block_its_new_session) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"a", "b"}));
    auto bid = fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true});
    BOOST_REQUIRE(bid);
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 7)}})});
    fixture.closed = ClientsFixture::connection_of("c");
    fixture.arrive("d", hello("id", 7));
    fixture.make_durable();
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 0U);
    fixture.arrive("d", push("id", 7, 1, {"second life"}));
    fixture.decide({*bid});
    fixture.clients.bid_round_closed(false);
    fixture.run();
    const auto acks = fixture.take_replies_of<Ack>();
    BOOST_REQUIRE_EQUAL(acks.size(), 1U);
    BOOST_TEST(fixture.output.find("second life") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_batch_that_another_node_wrote_is_acked_rather_than_rejected) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"a"}));
    fixture.round({bid_of(1, {{1, push("id", 7, 1, {"a"})}})});
    fixture.make_durable();
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 1U);
    BOOST_TEST(fixture.context.tip.sequence.value == 1U);
}

// The writer froze behind its decide and before its sync; all windows were full, so nobody missed the token.
BOOST_AUTO_TEST_CASE(a_node_syncs_the_journal_itself_if_replies_are_overdue) {
    ClientsFixture fixture{small()};
    fixture.open_session("c", "id", 7);
    BOOST_TEST(!fixture.clients.wants_sync());
    fixture.arrive("c", push("id", 7, 1, {"written by a node that is frozen now"}));
    fixture.round();
    const auto timeout = fixture.context.config.timing.token_timeout;
    fixture.tick(timeout - Duration{1});
    fixture.answer_segment_polls();
    BOOST_TEST(!fixture.clients.wants_sync());
    fixture.tick(Duration{1});
    BOOST_TEST(fixture.clients.wants_sync());
    BOOST_TEST(fixture.has_no_replies());  // to want is not to have
    fixture.make_durable();
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 1U);
    BOOST_TEST(!fixture.clients.wants_sync());
}

BOOST_AUTO_TEST_CASE(a_node_does_not_sync_the_journal_while_the_holders_syncs_keep_completing) {
    ClientsFixture fixture{small()};
    fixture.open_session("c", "id", 7);
    for (std::uint64_t sequence = 1; sequence <= 8; ++sequence) {
        fixture.arrive("c", push("id", 7, sequence, {"x"}));
        fixture.round();
        fixture.tick(fixture.context.config.timing.token_timeout / 2);
        // The one before; the last one always waits.
        fixture.context.durable = Round{fixture.context.tip.round.value - 1};
        fixture.clients.durable_raised();
        fixture.answer_segment_polls();
        BOOST_TEST(!fixture.clients.wants_sync());
    }
}

// The hello of one whose session is decided and not durable.
BOOST_AUTO_TEST_CASE(a_node_syncs_the_journal_itself_if_a_welcome_is_overdue) {
    ClientsFixture fixture{small()};
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    fixture.tick(fixture.context.config.timing.token_timeout);
    BOOST_TEST(fixture.clients.wants_sync());
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    fixture.answer_segment_polls();
    static_cast<void>(fixture.only_reply<Welcome>());
    BOOST_TEST(!fixture.clients.wants_sync());
}

BOOST_AUTO_TEST_SUITE_END()
