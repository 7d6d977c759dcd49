// Tests which client requests a node accepts, and when it replies. Nothing may be confirmed before it is durable.
#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(clients)

// Regression: a node that was paused welcomes a client based on an outdated session table.
BOOST_AUTO_TEST_CASE(a_welcome_is_sent_only_after_the_hello_is_durable) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    BOOST_TEST(!fixture.clients.has_work());  // first it must be known whether there is a session
    fixture.answer_segment_polls(false);
    BOOST_TEST(!fixture.clients.has_work());
    fixture.tick(std::chrono::seconds{1});
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.clients.has_work());
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.has_no_replies());
    fixture.round();
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.has_no_replies());  // decided, but not durable
    fixture.context.durable = fixture.context.tip.round;
    fixture.clients.durable_raised();
    fixture.answer_segment_polls(false);
    BOOST_TEST(fixture.has_no_replies());  // durable, but the table may be old
    fixture.tick(std::chrono::seconds{1});
    fixture.answer_segment_polls();
    const auto welcome = fixture.only_reply<Welcome>();
    BOOST_TEST(welcome.client_id == "id");
    BOOST_TEST(welcome.last.value == 0U);
    BOOST_TEST(fixture.context.sessions.find("id")->session_epoch.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_push_without_a_hello_is_rejected) {
    ClientsFixture fixture;
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    const auto reject = fixture.only_reply<Reject>();
    BOOST_TEST((reject.code == RejectCode::hello_first));
    BOOST_TEST(reject.sequence.value == 1U);
    BOOST_TEST(!fixture.clients.has_work());
}

BOOST_AUTO_TEST_CASE(a_push_is_accepted_only_on_the_connection_that_got_the_welcome) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Welcome>().size() == 1U);
    fixture.arrive("other", push("id", 7, 1, {"x"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    fixture.arrive("c", push("id", 8, 1, {"x"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    BOOST_TEST(!fixture.clients.has_work());
}

// libzmq 4.3.4 and 4.3.5 read the backlog of several connections in no particular order.
BOOST_AUTO_TEST_CASE(only_the_newest_of_a_clients_connections_may_push) {
    std::vector<std::string> order{"1", "2", "3", "4"};
    do {
        ClientsFixture fixture;
        for (const auto& connection : order) fixture.arrive(connection, hello("id", 7));
        fixture.run();
        std::multiset<std::string> answered;
        for (const auto& one : fixture.take_replies()) {
            answered.insert(one.connection.routing_id);
            if (one.connection == ClientsFixture::connection_of("4"))
                BOOST_TEST(std::holds_alternative<Welcome>(one.reply));
        }
        BOOST_TEST((answered == std::multiset<std::string>{"1", "2", "3", "4"}));
        fixture.arrive("4", push("id", 7, 1, {"x"}));
        fixture.run();
        const auto replies = fixture.take_replies();
        BOOST_REQUIRE_EQUAL(replies.size(), 1U);
        BOOST_TEST((replies[0].connection == ClientsFixture::connection_of("4") &&
                    std::holds_alternative<Ack>(replies[0].reply)));
        fixture.arrive("3", push("id", 7, 2, {"y"}));
        BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    } while (std::ranges::next_permutation(order).found);
}

BOOST_AUTO_TEST_CASE(a_stale_hello_makes_the_clients_other_connection_send_a_new_hello) {
    for (const auto& waiting : {push("id", 7, 1, {"x"}), hello("id", 7, 1, 1)}) {
        ClientsFixture fixture;
        fixture.open_session("2", "id", 7);
        fixture.arrive("2", waiting);
        fixture.arrive("1", hello("id", 7));
        const auto told = fixture.take_replies().at(0);
        BOOST_TEST((told.connection == ClientsFixture::connection_of("2") &&
                    std::get<Reject>(told.reply).code == RejectCode::hello_first));
    }
}

// Two traps: an ack comes before the round is durable; a slow sync holds up the sockets.
BOOST_AUTO_TEST_CASE(an_ack_waits_until_its_round_is_durable) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"one", "two"}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.round();
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Ack>() == Ack{"id", {2}, {2}, {2}, {{{1}, 2}}}));
    BOOST_TEST(fixture.output ==
               "Container 0 \nMensagem: one\nContainer 0 \nMensagem: two\n" + std::string(56, '#') + "\n");
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_CASE(an_ack_lists_sequence_ranges_for_new_messages_but_not_for_duplicates) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.decide({bid_of(1, {{0, hello("other", 8)}})});
    const auto mine = Blob::of(encode_push("id", {7}, {1}, {{1, "a"}, {2, "b"}, {200, "c"}}));
    fixture.arrive("c", mine);
    fixture.round({bid_of(1, {{fixture.session_epoch("other"), push("other", 8, 1, {"x", "y"})}})});
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Ack>() == Ack{"id", {3}, {5}, {3}, {{{1}, 2}, {{5}, 1}}}));
    fixture.arrive("c", mine);
    BOOST_TEST((fixture.only_reply<Ack>() == Ack{"id", {3}, {5}, {3}, {}}));
}

BOOST_AUTO_TEST_CASE(a_duplicate_is_acked_without_being_written_again) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    BOOST_TEST(fixture.clients.pending_messages() == 1U);
    fixture.round();
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    BOOST_TEST(fixture.take_replies_of<Ack>().size() >= 1U);
    const auto written = fixture.output;
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    BOOST_TEST((fixture.only_reply<Ack>() == Ack{"id", {1}, {1}, {2}}));
    fixture.run();
    BOOST_TEST(fixture.output == written);
}

BOOST_AUTO_TEST_CASE(a_batch_that_overlaps_written_messages_adds_only_the_new_ones) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"one", "two"}));
    fixture.round();
    fixture.arrive("c", push("id", 7, 2, {"two", "three"}));
    fixture.run();
    BOOST_TEST(fixture.context.tip.sequence.value == 3U);
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_push_that_skips_client_sequences_is_rejected_with_the_expected_sequence) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    fixture.arrive("c", push("id", 7, 3, {"three"}));
    const auto reject = fixture.only_reply<Reject>();
    BOOST_TEST((reject.code == RejectCode::gap));
    BOOST_TEST(reject.sequence.value == 3U);
    BOOST_TEST(reject.text.find('2') != std::string::npos);
    fixture.arrive("c", push("id", 7, 4, {"four"}));
    fixture.arrive("c", push("id", 7, 5, {"five"}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.arrive("c", push("id", 7, 2, {"two", "three"}));
    fixture.arrive("c", push("id", 7, 4, {"four"}));
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == 4U);
}

// Regression: two clients share an id, and use the same client sequence for different messages.
BOOST_AUTO_TEST_CASE(one_of_two_simultaneous_hellos_for_a_client_id_gets_a_conflict) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    auto other = hello("id", 8);
    // Node 1's hello comes behind ours in the order of nodes: ours stays.
    fixture.round({bid_of(1, {{0, other}})});
    fixture.make_durable();
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 0U);

    ClientsFixture loser{three_node_config(2)};
    loser.arrive("c", hello("id", 7));
    loser.answer_segment_polls();
    loser.round({bid_of(1, {{0, other}})});
    loser.make_durable();
    loser.answer_segment_polls();
    BOOST_TEST((loser.only_reply<Reject>().code == RejectCode::conflict));
    BOOST_TEST(loser.context.sessions.find("id")->instance.value == 8U);
}

BOOST_AUTO_TEST_CASE(a_client_instance_gets_a_conflict_after_another_takes_over_its_session) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST(fixture.has_no_replies());  // a power cut could still undo the takeover
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::conflict));
    BOOST_TEST(!fixture.clients.has_work());
}

// Regression: a session is taken over in the round that wrote its last messages, and its client resends them.
BOOST_AUTO_TEST_CASE(a_session_takeover_does_not_suppress_the_acks_for_written_messages) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"one", "two"}));
    fixture.round({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.arrive("c", push("id", 7, 3, {"three"}));
    fixture.arrive("c", push("id", 7, 4, {"four"}));
    fixture.make_durable();
    const auto said = fixture.take_replies();
    BOOST_REQUIRE(said.size() >= 2U);
    BOOST_TEST((std::get<Ack>(said.front().reply) == Ack{"id", {2}, {2}, fixture.context.tip.round, {{{1}, 2}}}));
    const auto& reject = std::get<Reject>(said.back().reply);
    BOOST_TEST((reject.code == RejectCode::conflict));
    BOOST_TEST(reject.sequence.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_session_takeover_rejects_only_the_unwritten_part_of_a_batch) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    const auto session_epoch = fixture.session_epoch("id");
    fixture.decide({bid_of(1, {{session_epoch, push("id", 7, 1, {"one", "two"})}, {session_epoch, hello("id", 8)}})});
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), push("id", 8, 3, {"theirs"})}})});
    fixture.arrive("c", push("id", 7, 1, {"one", "two", "three"}));
    fixture.make_durable();
    const auto said = fixture.take_replies();
    BOOST_REQUIRE(said.size() >= 2U);
    BOOST_TEST(std::get<Ack>(said.front().reply).last.value == 2U);
    BOOST_TEST(std::get<Reject>(said.back().reply).sequence.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_client_must_send_hello_again_if_a_checkpoint_shows_a_different_session) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.clients.apply_snapshot({{9}, {5}, 0, {{"id", SessionEntry{{8}, {8}, {5}, {5}, {9}, 0, {3}}}}});
    fixture.round();
    const auto reject = fixture.only_reply<Reject>();
    BOOST_TEST((reject.code == RejectCode::hello_first));
    BOOST_TEST(reject.sequence.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_queued_batch_is_rejected_when_another_instance_takes_over_the_session) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.round();
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::conflict));
    BOOST_TEST(fixture.context.tip.sequence.value == 0U);
}

BOOST_AUTO_TEST_CASE(a_batch_is_not_acked_when_another_instance_writes_the_same_client_sequence) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"mine"}));
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), push("id", 8, 1, {"theirs"})}})});
    fixture.round();
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::conflict));
}

BOOST_AUTO_TEST_CASE(a_new_instance_gets_no_ack_for_a_message_that_the_previous_instance_wrote) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"theirs", "theirs too"}));
    fixture.run();
    static_cast<void>(fixture.take_replies());
    fixture.open_session("d", "id", 8);
    fixture.arrive("d", push("id", 8, 2, {"mine"}));
    const auto reject = fixture.only_reply<Reject>();
    BOOST_TEST((reject.code == RejectCode::conflict));
    BOOST_TEST(reject.sequence.value == 2U);
    fixture.run();
    BOOST_TEST(fixture.has_no_replies());
}

BOOST_AUTO_TEST_CASE(batches_from_a_clients_earlier_session_are_not_written) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"first life"}));
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 7)}})});
    fixture.round();
    BOOST_TEST(fixture.context.tip.sequence.value == 0U);
    fixture.make_durable();
    BOOST_TEST(fixture.take_replies_of<Ack>().empty());
}

BOOST_AUTO_TEST_CASE(a_hello_that_resumes_a_session_is_rejected_if_the_session_does_not_exist) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7, 3));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(fixture.context.sessions.size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_hello_that_resumes_a_session_is_rejected_if_another_instance_owns_it) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 8);
    fixture.arrive("d", hello("id", 7, 3));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::conflict));
    BOOST_TEST(fixture.context.sessions.find("id")->instance.value == 8U);
}

BOOST_AUTO_TEST_CASE(a_client_that_already_owns_its_session_is_welcomed_without_a_round) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.run();
    static_cast<void>(fixture.take_replies());
    const auto before = fixture.context.tip.round;
    fixture.arrive("d", hello("id", 7, 1));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 1U);
    BOOST_TEST((fixture.context.tip.round == before));
}

BOOST_AUTO_TEST_CASE(a_client_that_takes_over_a_session_receives_only_a_welcome) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.run();
    static_cast<void>(fixture.take_replies());
    fixture.arrive("d", hello("id", 8));
    fixture.run();
    // A REQ client reads one answer to its hello: it must be the welcome.
    const auto replies = fixture.take_replies();
    BOOST_REQUIRE_EQUAL(replies.size(), 1U);
    BOOST_REQUIRE(std::holds_alternative<Welcome>(replies.front().reply));
    BOOST_TEST(std::get<Welcome>(replies.front().reply).last.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_bye_ends_the_session_and_is_confirmed_once_it_is_durable) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", bye("id", 7));
    fixture.round();
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<ByeReply>() == ByeReply{"id"}));
    BOOST_TEST(!fixture.context.sessions.find("id"));
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_CASE(a_bye_without_a_hello_is_refused) {
    ClientsFixture fixture;
    fixture.arrive("c", bye("id", 7));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    BOOST_TEST(!fixture.clients.has_work());
}

BOOST_AUTO_TEST_CASE(requests_are_rejected_between_the_calls_to_refuse_all_and_accept_all) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.arrive("c", push("id", 7, 2, {"y"}));
    fixture.arrive("h", hello("new", 9));
    fixture.clients.refuse_all(RejectCode::no_ring, "no ring");
    const auto rejects = fixture.take_replies_of<Reject>();
    BOOST_REQUIRE_EQUAL(rejects.size(), 2U);  // one a client
    for (const auto& reject : rejects) BOOST_TEST((reject.code == RejectCode::no_ring));
    BOOST_TEST(fixture.clients.idle());
    BOOST_TEST(fixture.clients.pending_bytes() == 0U);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::no_ring));
    fixture.arrive("t", Blob::copy("text"));
    BOOST_TEST((fixture.only_reply<TextError>().code == RejectCode::no_ring));
    fixture.clients.accept_all();
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Ack>().last.value == 1U));
}

BOOST_AUTO_TEST_CASE(small_and_large_frames_in_a_bid_keep_their_bytes_and_their_order) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    std::vector<Blob> frames;
    std::uint64_t sequence = 1;
    for (const std::size_t size : {1U, 20'000U, 2U, 8U * 1024, 8U * 1024 - 60, 3U}) {
        frames.push_back(push("id", 7, sequence++, {std::string(size, 'x')}));
        fixture.arrive("c", frames.back());
    }
    const auto bid = fixture.clients.make_bid({.capacity = 1'000'000});
    BOOST_REQUIRE(bid);
    std::string chunks;
    for (const auto& chunk : bid->chunks) chunks += chunk.text();
    std::string expected;
    for (const auto& frame : frames) expected += frame.text();
    BOOST_TEST((chunks == expected));
    BOOST_TEST(bid->entries.size() == frames.size());
    // No frame crosses the border of a chunk.
    std::size_t chunk = 0;
    std::size_t left = bid->chunks[0].size();
    for (const auto& entry : bid->entries) {
        if (left == 0) left = bid->chunks[++chunk].size();
        BOOST_REQUIRE_LE(entry.bytes, left);
        left -= entry.bytes;
        BOOST_TEST((entry.session_epoch == Round{1}));
    }
}

BOOST_AUTO_TEST_CASE(a_full_disk_rejects_all_pending_batches_of_a_client_with_one_reply) {
    ClientsFixture fixture{small_limits()};
    fixture.open_session("c", "id", 7);
    for (std::uint64_t sequence = 1; sequence <= 5; ++sequence) {
        fixture.arrive("c", push("id", 7, sequence, {std::string(900, 'x')}));
    }
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    fixture.clients.bid_round_closed(true);
    const auto reject = fixture.only_reply<Reject>();
    BOOST_TEST((reject.code == RejectCode::disk_full));
    BOOST_TEST(reject.sequence.value == 1U);
    BOOST_TEST(fixture.clients.pending_bytes() == 0U);
    BOOST_TEST(!is_final(reject.code));
    fixture.arrive("c", push("id", 7, 1, {"again"}));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_client_can_retry_a_hello_that_was_rejected_for_a_full_disk) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    fixture.clients.bid_round_closed(true);
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::disk_full));
    fixture.open_session("c", "id", 7);
}

BOOST_AUTO_TEST_CASE(after_a_view_change_only_unwritten_batches_are_bid_again) {
    ClientsFixture fixture{small_limits()};
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {std::string(900, 'a')}));
    fixture.arrive("c", push("id", 7, 2, {std::string(900, 'b')}));
    fixture.arrive("c", push("id", 7, 3, {std::string(900, 'c')}));
    auto bid = fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true});
    BOOST_REQUIRE(bid);
    BOOST_TEST(bid->entries.size() == 2U);
    fixture.decide({*bid});  // but the token with its result was lost
    fixture.view_change();
    fixture.clients.check_invariants();
    BOOST_TEST(!fixture.clients.has_bid());
    BOOST_TEST(fixture.clients.pending_messages() == 1U);
    fixture.run();
    BOOST_TEST(fixture.context.tip.sequence.value == 3U);
    const auto acks = fixture.take_replies_of<Ack>();
    BOOST_REQUIRE(!acks.empty());
    BOOST_TEST(acks.back().last.value == 3U);
    BOOST_TEST(fixture.clients.pending_bytes() == 0U);
    BOOST_TEST(fixture.clients.idle());
}

// Regression: a bid is marked as seen before it is decided, and is rejected when it is bid again.
BOOST_AUTO_TEST_CASE(the_messages_of_an_undecided_bid_are_bid_again_in_their_original_order) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"a"}));
    fixture.arrive("c", push("id", 7, 2, {"b"}));
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    fixture.view_change();
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == 2U);
    BOOST_TEST(fixture.only_reply<Ack>().last.value == 2U);
}

BOOST_AUTO_TEST_CASE(clients_cannot_use_the_nodes_reserved_client_ids) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("anon:0:000000000000abcd", 0xabcd));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::malformed));
    fixture.run();
    BOOST_TEST(fixture.context.sessions.size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_client_with_a_req_socket_gets_its_replies_on_that_socket) {
    ClientsFixture fixture;
    const Connection req{"r", std::string(1, '\0')};
    fixture.clients.arrived({req, hello("id", 7)});
    fixture.run();
    const auto replies = fixture.take_replies();
    BOOST_REQUIRE_EQUAL(replies.size(), 1U);
    BOOST_TEST((replies.front().connection == req));
}

/// A REQ with ZMQ_REQ_CORRELATE passes over answers that have not the number of its last request.
BOOST_AUTO_TEST_CASE(an_ack_uses_the_routing_envelope_of_the_clients_last_request) {
    ClientsFixture fixture;
    const std::string first{"\5proxy\4\0\0\0\1\0", 12};
    const std::string second{"\5proxy\4\0\0\0\2\0", 12};
    fixture.clients.arrived({{"r", first}, hello("id", 7)});
    fixture.run();
    BOOST_TEST(fixture.take_replies().back().connection.envelope == first);
    fixture.clients.arrived({{"r", second}, push("id", 7, 1, {"x"})});
    fixture.run();
    const auto replies = fixture.take_replies();
    BOOST_REQUIRE_EQUAL(replies.size(), 1U);
    BOOST_TEST(std::holds_alternative<Ack>(replies.front().reply));
    BOOST_TEST(replies.front().connection.envelope == second);
}

// Regression: a proxy delivers an old hello from one socket and an old push from another, and the push is written a
// second time.
BOOST_AUTO_TEST_CASE(a_push_from_another_socket_behind_the_same_proxy_is_rejected) {
    ClientsFixture fixture;
    fixture.clients.arrived({{"proxy", {"\3one\0", 5}}, hello("id", 7)});
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Welcome>().size() == 1U);
    fixture.clients.arrived({{"proxy", {"\3two\0", 5}}, push("id", 7, 1, {"x"})});
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
}

BOOST_AUTO_TEST_CASE(a_node_reads_the_durable_counter_when_acks_are_overdue) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    fixture.round();
    BOOST_TEST(!fixture.clients.wants_segment_state());
    const auto wakeup = fixture.clients.next_wakeup();
    BOOST_REQUIRE(wakeup.has_value());
    fixture.context.now.steady = *wakeup;
    BOOST_TEST(fixture.clients.wants_segment_state());
    fixture.clients.segment_state_asked();
    fixture.clients.segment_state_read(fixture.context.tip.round);
    BOOST_TEST(!fixture.clients.wants_segment_state());
    BOOST_REQUIRE(fixture.clients.next_wakeup().has_value());
    BOOST_TEST((*fixture.clients.next_wakeup() > *wakeup));
    fixture.make_durable();
    BOOST_TEST(!fixture.clients.next_wakeup().has_value());
    BOOST_TEST(fixture.take_replies_of<Ack>().size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
