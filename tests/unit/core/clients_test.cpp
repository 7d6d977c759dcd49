// How a node serves clients: which requests it accepts, when it replies, and that it never confirms anything too early.
#include "tests/unit/core/world/desk.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(clients)

// Regression: a node that was paused welcomes a client based on an outdated session table.
BOOST_AUTO_TEST_CASE(a_welcome_comes_only_after_the_hello_is_decided_durable_and_the_table_is_fresh) {
    Desk desk;
    desk.arrive("c", hello("id", 7));
    BOOST_TEST(!desk.clients.has_work());  // first it must be known whether there is a session
    desk.words(false);
    BOOST_TEST(!desk.clients.has_work());
    desk.tick(std::chrono::seconds{1});
    desk.words();
    BOOST_TEST(desk.clients.has_work());
    desk.words();
    BOOST_TEST(desk.silent());
    desk.round();
    desk.words();
    BOOST_TEST(desk.silent());  // decided, but not durable
    desk.context.durable = desk.context.tip.round;
    desk.clients.durable_raised();
    desk.words(false);
    BOOST_TEST(desk.silent());  // durable, but the table may be old
    desk.tick(std::chrono::seconds{1});
    desk.words();
    const auto welcome = desk.only<Welcome>();
    BOOST_TEST(welcome.client_id == "id");
    BOOST_TEST(welcome.last.value == 0U);
    BOOST_TEST(desk.context.sessions.find("id")->session_epoch.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_push_without_a_hello_is_refused_and_not_taken) {
    Desk desk;
    desk.arrive("c", push("id", 7, 1, {"x"}));
    const auto reject = desk.only<Reject>();
    BOOST_TEST((reject.code == RejectCode::hello_first));
    BOOST_TEST(reject.sequence.value == 1U);
    BOOST_TEST(!desk.clients.has_work());
}

BOOST_AUTO_TEST_CASE(a_push_before_the_welcome_or_over_another_connection_is_refused) {
    Desk desk;
    desk.arrive("c", hello("id", 7));
    desk.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    desk.run();
    BOOST_TEST(desk.said_of<Welcome>().size() == 1U);
    desk.arrive("other", push("id", 7, 1, {"x"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    desk.arrive("c", push("id", 8, 1, {"x"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    BOOST_TEST(!desk.clients.has_work());
}

// libzmq 4.3.4 and 4.3.5 read the backlog of several connections in no particular order.
BOOST_AUTO_TEST_CASE(every_connection_with_a_hello_gets_an_answer_and_the_newest_may_push) {
    std::vector<std::string> order{"1", "2", "3", "4"};
    do {
        Desk desk;
        for (const auto& connection : order) desk.arrive(connection, hello("id", 7));
        desk.run();
        std::multiset<std::string> answered;
        for (const auto& one : desk.said()) {
            answered.insert(one.connection.routing_id);
            if (one.connection == Desk::line("4")) BOOST_TEST(std::holds_alternative<Welcome>(one.reply));
        }
        BOOST_TEST((answered == std::multiset<std::string>{"1", "2", "3", "4"}));
        desk.arrive("4", push("id", 7, 1, {"x"}));
        desk.run();
        const auto replies = desk.said();
        BOOST_REQUIRE_EQUAL(replies.size(), 1U);
        BOOST_TEST((replies[0].connection == Desk::line("4") && std::holds_alternative<Ack>(replies[0].reply)));
        desk.arrive("3", push("id", 7, 2, {"y"}));
        BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    } while (std::ranges::next_permutation(order).found);
}

BOOST_AUTO_TEST_CASE(a_connection_that_cannot_share_the_answer_to_a_stale_hello_is_asked_for_another) {
    for (const auto& waiting : {push("id", 7, 1, {"x"}), hello("id", 7, 1, 1)}) {
        Desk desk;
        desk.greet("2", "id", 7);
        desk.arrive("2", waiting);
        desk.arrive("1", hello("id", 7));
        const auto told = desk.said().at(0);
        BOOST_TEST(
            (told.connection == Desk::line("2") && std::get<Reject>(told.reply).code == RejectCode::hello_first));
    }
}

// Two traps: an ack comes before the round is durable; a slow sync holds up the sockets.
BOOST_AUTO_TEST_CASE(an_ack_waits_until_its_round_is_durable) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"one", "two"}));
    BOOST_TEST(desk.silent());
    desk.round();
    BOOST_TEST(desk.silent());
    desk.durable();
    BOOST_TEST((desk.only<Ack>() == Ack{"id", {2}, {2}, {2}, {{{1}, 2}}}));
    BOOST_TEST(desk.output ==
               "Container 0 \nMensagem: one\nContainer 0 \nMensagem: two\n" + std::string(56, '#') + "\n");
    BOOST_TEST(desk.clients.idle());
}

BOOST_AUTO_TEST_CASE(an_ack_tells_the_sequence_of_each_message_but_that_of_a_repeat_only_the_last) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.decide({bid_of(1, {{0, hello("other", 8)}})});
    const auto mine = Blob::of(encode_push("id", {7}, {1}, {{1, "a"}, {2, "b"}, {200, "c"}}));
    desk.arrive("c", mine);
    desk.round({bid_of(1, {{desk.session_epoch("other"), push("other", 8, 1, {"x", "y"})}})});
    desk.durable();
    BOOST_TEST((desk.only<Ack>() == Ack{"id", {3}, {5}, {3}, {{{1}, 2}, {{5}, 1}}}));
    desk.arrive("c", mine);
    BOOST_TEST((desk.only<Ack>() == Ack{"id", {3}, {5}, {3}, {}}));
}

BOOST_AUTO_TEST_CASE(a_repeat_is_acked_again_only_when_durable_and_never_written_again) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"one"}));
    desk.arrive("c", push("id", 7, 1, {"one"}));
    BOOST_TEST(desk.clients.pending_messages() == 1U);
    desk.round();
    desk.arrive("c", push("id", 7, 1, {"one"}));
    BOOST_TEST(desk.silent());
    desk.durable();
    BOOST_TEST(desk.said_of<Ack>().size() >= 1U);
    const auto written = desk.output;
    desk.arrive("c", push("id", 7, 1, {"one"}));
    BOOST_TEST((desk.only<Ack>() == Ack{"id", {1}, {1}, {2}}));
    desk.run();
    BOOST_TEST(desk.output == written);
}

BOOST_AUTO_TEST_CASE(a_batch_that_overlaps_what_is_written_adds_only_what_is_new) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"one", "two"}));
    desk.round();
    desk.arrive("c", push("id", 7, 2, {"two", "three"}));
    desk.run();
    BOOST_TEST(desk.context.tip.sequence.value == 3U);
    BOOST_TEST(desk.context.sessions.find("id")->last.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_gap_is_refused_once_and_names_the_expected_sequence) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"one"}));
    desk.arrive("c", push("id", 7, 3, {"three"}));
    const auto reject = desk.only<Reject>();
    BOOST_TEST((reject.code == RejectCode::gap));
    BOOST_TEST(reject.sequence.value == 3U);
    BOOST_TEST(reject.text.find('2') != std::string::npos);
    desk.arrive("c", push("id", 7, 4, {"four"}));
    desk.arrive("c", push("id", 7, 5, {"five"}));
    BOOST_TEST(desk.silent());
    desk.arrive("c", push("id", 7, 2, {"two", "three"}));
    desk.arrive("c", push("id", 7, 4, {"four"}));
    desk.run();
    BOOST_TEST(desk.context.sessions.find("id")->last.value == 4U);
}

// Regression: two clients share an id, and use the same client sequence for different messages.
BOOST_AUTO_TEST_CASE(when_two_instances_greet_at_two_nodes_in_one_round_one_is_told_conflict) {
    Desk desk;
    desk.arrive("c", hello("id", 7));
    desk.words();
    auto other = hello("id", 8);
    // Node 1's hello comes behind ours in the order of nodes: ours stays.
    desk.round({bid_of(1, {{0, other}})});
    desk.durable();
    desk.words();
    BOOST_TEST(desk.only<Welcome>().last.value == 0U);

    Desk loser{one_of_three(2)};
    loser.arrive("c", hello("id", 7));
    loser.words();
    loser.round({bid_of(1, {{0, other}})});
    loser.durable();
    loser.words();
    BOOST_TEST((loser.only<Reject>().code == RejectCode::conflict));
    BOOST_TEST(loser.context.sessions.find("id")->instance.value == 8U);
}

BOOST_AUTO_TEST_CASE(after_a_takeover_the_older_instance_is_told_conflict) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.decide({bid_of(1, {{desk.session_epoch("id"), hello("id", 8)}})});
    desk.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST(desk.silent());  // a power cut could still undo the takeover
    desk.durable();
    BOOST_TEST((desk.only<Reject>().code == RejectCode::conflict));
    BOOST_TEST(!desk.clients.has_work());
}

// Regression: a session is taken over in the round that wrote its last messages, and its client resends them.
BOOST_AUTO_TEST_CASE(what_was_written_in_the_round_of_a_takeover_is_acked_before_the_rest_is_refused) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"one", "two"}));
    desk.round({bid_of(1, {{desk.session_epoch("id"), hello("id", 8)}})});
    desk.arrive("c", push("id", 7, 3, {"three"}));
    desk.arrive("c", push("id", 7, 4, {"four"}));
    desk.durable();
    const auto said = desk.said();
    BOOST_REQUIRE(said.size() >= 2U);
    BOOST_TEST((std::get<Ack>(said.front().reply) == Ack{"id", {2}, {2}, desk.context.tip.round, {{{1}, 2}}}));
    const auto& reject = std::get<Reject>(said.back().reply);
    BOOST_TEST((reject.code == RejectCode::conflict));
    BOOST_TEST(reject.sequence.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_batch_of_which_half_was_written_elsewhere_before_a_takeover_is_refused_from_the_other_half_on) {
    Desk desk;
    desk.greet("c", "id", 7);
    const auto session_epoch = desk.session_epoch("id");
    desk.decide({bid_of(1, {{session_epoch, push("id", 7, 1, {"one", "two"})}, {session_epoch, hello("id", 8)}})});
    desk.decide({bid_of(1, {{desk.session_epoch("id"), push("id", 8, 3, {"theirs"})}})});
    desk.arrive("c", push("id", 7, 1, {"one", "two", "three"}));
    desk.durable();
    const auto said = desk.said();
    BOOST_REQUIRE(said.size() >= 2U);
    BOOST_TEST(std::get<Ack>(said.front().reply).last.value == 2U);
    BOOST_TEST(std::get<Reject>(said.back().reply).sequence.value == 3U);
}

BOOST_AUTO_TEST_CASE(where_a_snapshot_hides_how_a_session_ended_its_client_is_sent_back_to_hello) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.clients.apply_snapshot({{9}, {5}, 0, {{"id", SessionEntry{{8}, {8}, {5}, {5}, {9}, 0, {3}}}}});
    desk.round();
    const auto reject = desk.only<Reject>();
    BOOST_TEST((reject.code == RejectCode::hello_first));
    BOOST_TEST(reject.sequence.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_batch_in_the_queue_when_another_instance_takes_over_is_refused_and_not_written) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.decide({bid_of(1, {{desk.session_epoch("id"), hello("id", 8)}})});
    desk.round();
    desk.durable();
    BOOST_TEST((desk.only<Reject>().code == RejectCode::conflict));
    BOOST_TEST(desk.context.tip.sequence.value == 0U);
}

BOOST_AUTO_TEST_CASE(a_batch_in_the_queue_is_not_acked_because_another_instance_wrote_that_number) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"mine"}));
    desk.decide({bid_of(1, {{desk.session_epoch("id"), hello("id", 8)}})});
    desk.decide({bid_of(1, {{desk.session_epoch("id"), push("id", 8, 1, {"theirs"})}})});
    desk.round();
    desk.durable();
    BOOST_TEST((desk.only<Reject>().code == RejectCode::conflict));
}

BOOST_AUTO_TEST_CASE(an_instance_that_takes_over_is_not_acked_a_number_that_the_instance_before_wrote) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"theirs", "theirs too"}));
    desk.run();
    static_cast<void>(desk.said());
    desk.greet("d", "id", 8);
    desk.arrive("d", push("id", 8, 2, {"mine"}));
    const auto reject = desk.only<Reject>();
    BOOST_TEST((reject.code == RejectCode::conflict));
    BOOST_TEST(reject.sequence.value == 2U);
    desk.run();
    BOOST_TEST(desk.silent());
}

BOOST_AUTO_TEST_CASE(the_same_instance_with_a_new_session_does_not_get_the_batches_of_its_first_one_written) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"first life"}));
    desk.decide({bid_of(1, {{desk.session_epoch("id"), hello("id", 8)}})});
    desk.decide({bid_of(1, {{desk.session_epoch("id"), hello("id", 7)}})});
    desk.round();
    BOOST_TEST(desk.context.tip.sequence.value == 0U);
    desk.durable();
    BOOST_TEST(desk.said_of<Ack>().empty());
}

BOOST_AUTO_TEST_CASE(a_hello_that_has_sent_before_is_refused_where_no_session_is) {
    Desk desk;
    desk.arrive("c", hello("id", 7, 3));
    desk.run();
    BOOST_TEST((desk.only<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(desk.context.sessions.size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_hello_that_has_sent_before_is_refused_where_another_instance_is) {
    Desk desk;
    desk.greet("c", "id", 8);
    desk.arrive("d", hello("id", 7, 3));
    desk.run();
    BOOST_TEST((desk.only<Reject>().code == RejectCode::conflict));
    BOOST_TEST(desk.context.sessions.find("id")->instance.value == 8U);
}

BOOST_AUTO_TEST_CASE(a_hello_of_the_sessions_own_instance_is_welcomed_without_a_round) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.run();
    static_cast<void>(desk.said());
    const auto before = desk.context.tip.round;
    desk.arrive("d", hello("id", 7, 1));
    desk.run();
    BOOST_TEST(desk.only<Welcome>().last.value == 1U);
    BOOST_TEST((desk.context.tip.round == before));
}

BOOST_AUTO_TEST_CASE(a_takeover_is_answered_by_a_welcome_and_no_ack_of_what_others_sent) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.run();
    static_cast<void>(desk.said());
    desk.arrive("d", hello("id", 8));
    desk.run();
    // A REQ client reads one answer to its hello: it must be the welcome.
    const auto replies = desk.said();
    BOOST_REQUIRE_EQUAL(replies.size(), 1U);
    BOOST_REQUIRE(std::holds_alternative<Welcome>(replies.front().reply));
    BOOST_TEST(std::get<Welcome>(replies.front().reply).last.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_bye_is_answered_when_durable_and_its_session_is_gone) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", bye("id", 7));
    desk.round();
    BOOST_TEST(desk.silent());
    desk.durable();
    BOOST_TEST((desk.only<Byed>() == Byed{"id"}));
    BOOST_TEST(!desk.context.sessions.find("id"));
    desk.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    BOOST_TEST(desk.clients.idle());
}

BOOST_AUTO_TEST_CASE(a_bye_without_a_hello_is_refused) {
    Desk desk;
    desk.arrive("c", bye("id", 7));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    BOOST_TEST(!desk.clients.has_work());
}

BOOST_AUTO_TEST_CASE(refuse_all_refuses_what_waits_and_what_comes_and_accept_all_ends_it) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.arrive("c", push("id", 7, 2, {"y"}));
    desk.arrive("h", hello("new", 9));
    desk.clients.refuse_all(RejectCode::no_ring, "no ring");
    const auto rejects = desk.said_of<Reject>();
    BOOST_REQUIRE_EQUAL(rejects.size(), 2U);  // one a client
    for (const auto& reject : rejects) BOOST_TEST((reject.code == RejectCode::no_ring));
    BOOST_TEST(desk.clients.idle());
    BOOST_TEST(desk.clients.pending_bytes() == 0U);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::no_ring));
    desk.arrive("t", Blob::copy("text"));
    BOOST_TEST((desk.only<TextError>().code == RejectCode::no_ring));
    desk.clients.accept_all();
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.run();
    BOOST_TEST((desk.only<Ack>().last.value == 1U));
}

BOOST_AUTO_TEST_CASE(small_and_large_frames_of_a_bid_come_back_byte_for_byte_in_order) {
    Desk desk;
    desk.greet("c", "id", 7);
    std::vector<Blob> frames;
    std::uint64_t sequence = 1;
    for (const std::size_t size : {1U, 20'000U, 2U, 8U * 1024, 8U * 1024 - 60, 3U}) {
        frames.push_back(push("id", 7, sequence++, {std::string(size, 'x')}));
        desk.arrive("c", frames.back());
    }
    const auto bid = desk.clients.make_bid(1'000'000, false);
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

BOOST_AUTO_TEST_CASE(a_full_disk_refuses_what_was_bid_and_what_still_waits_with_one_reject) {
    Desk desk{small_limits()};
    desk.greet("c", "id", 7);
    for (std::uint64_t sequence = 1; sequence <= 5; ++sequence) {
        desk.arrive("c", push("id", 7, sequence, {std::string(900, 'x')}));
    }
    BOOST_REQUIRE(desk.clients.make_bid(1'000'000, true));
    desk.clients.bid_round_closed(true);
    const auto reject = desk.only<Reject>();
    BOOST_TEST((reject.code == RejectCode::disk_full));
    BOOST_TEST(reject.sequence.value == 1U);
    BOOST_TEST(desk.clients.pending_bytes() == 0U);
    BOOST_TEST(!is_final(reject.code));
    desk.arrive("c", push("id", 7, 1, {"again"}));
    desk.run();
    BOOST_TEST(desk.only<Ack>().last.value == 1U);
}

BOOST_AUTO_TEST_CASE(disk_full_at_a_hello_lets_the_client_greet_again) {
    Desk desk;
    desk.arrive("c", hello("id", 7));
    desk.words();
    BOOST_REQUIRE(desk.clients.make_bid(1'000'000, true));
    desk.clients.bid_round_closed(true);
    BOOST_TEST((desk.only<Reject>().code == RejectCode::disk_full));
    desk.greet("c", "id", 7);
}

BOOST_AUTO_TEST_CASE(after_a_view_change_what_is_written_is_dropped_and_the_rest_is_bid_again) {
    Desk desk{small_limits()};
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {std::string(900, 'a')}));
    desk.arrive("c", push("id", 7, 2, {std::string(900, 'b')}));
    desk.arrive("c", push("id", 7, 3, {std::string(900, 'c')}));
    auto bid = desk.clients.make_bid(1'000'000, true);
    BOOST_REQUIRE(bid);
    BOOST_TEST(bid->entries.size() == 2U);
    desk.decide({*bid});  // but the token with its result was lost
    desk.view_change();
    desk.clients.check_invariants();
    BOOST_TEST(!desk.clients.has_bid());
    BOOST_TEST(desk.clients.pending_messages() == 1U);
    desk.run();
    BOOST_TEST(desk.context.tip.sequence.value == 3U);
    const auto acks = desk.said_of<Ack>();
    BOOST_REQUIRE(!acks.empty());
    BOOST_TEST(acks.back().last.value == 3U);
    BOOST_TEST(desk.clients.pending_bytes() == 0U);
    BOOST_TEST(desk.clients.idle());
}

// Regression: a bid is marked as seen before it is decided, and is rejected when it is bid again.
BOOST_AUTO_TEST_CASE(a_bid_that_was_not_decided_is_bid_again_in_the_same_order) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"a"}));
    desk.arrive("c", push("id", 7, 2, {"b"}));
    BOOST_REQUIRE(desk.clients.make_bid(1'000'000, true));
    desk.view_change();
    desk.run();
    BOOST_TEST(desk.context.sessions.find("id")->last.value == 2U);
    BOOST_TEST(desk.only<Ack>().last.value == 2U);
}

BOOST_AUTO_TEST_CASE(client_ids_of_the_nodes_are_not_given_to_clients) {
    Desk desk;
    desk.arrive("c", hello("anon:0:000000000000abcd", 0xabcd));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::malformed));
    desk.run();
    BOOST_TEST(desk.context.sessions.size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_req_client_gets_its_answers_on_the_same_kind_of_connection) {
    Desk desk;
    const Connection req{"r", std::string(1, '\0')};
    desk.clients.arrived({req, hello("id", 7)});
    desk.run();
    const auto replies = desk.said();
    BOOST_REQUIRE_EQUAL(replies.size(), 1U);
    BOOST_TEST((replies.front().connection == req));
}

/// A REQ with ZMQ_REQ_CORRELATE passes over answers that have not the number of its last request.
BOOST_AUTO_TEST_CASE(an_ack_has_the_envelope_of_the_last_request) {
    Desk desk;
    const std::string first{"\5proxy\4\0\0\0\1\0", 12};
    const std::string second{"\5proxy\4\0\0\0\2\0", 12};
    desk.clients.arrived({{"r", first}, hello("id", 7)});
    desk.run();
    BOOST_TEST(desk.said().back().connection.envelope == first);
    desk.clients.arrived({{"r", second}, push("id", 7, 1, {"x"})});
    desk.run();
    const auto replies = desk.said();
    BOOST_REQUIRE_EQUAL(replies.size(), 1U);
    BOOST_TEST(std::holds_alternative<Ack>(replies.front().reply));
    BOOST_TEST(replies.front().connection.envelope == second);
}

// Regression: a proxy delivers an old hello from one socket and an old push from another, and the push is written a
// second time.
BOOST_AUTO_TEST_CASE(a_push_of_another_socket_behind_the_same_proxy_is_refused) {
    Desk desk;
    desk.clients.arrived({{"proxy", {"\3one\0", 5}}, hello("id", 7)});
    desk.run();
    BOOST_TEST(desk.said_of<Welcome>().size() == 1U);
    desk.clients.arrived({{"proxy", {"\3two\0", 5}}, push("id", 7, 1, {"x"})});
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
}

BOOST_AUTO_TEST_CASE(acks_that_wait_long_make_the_node_read_the_durable_word) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {"x"}));
    desk.round();
    BOOST_TEST(!desk.clients.wants_segment_state());
    const auto wakeup = desk.clients.next_wakeup();
    BOOST_REQUIRE(wakeup.has_value());
    desk.context.now.steady = *wakeup;
    BOOST_TEST(desk.clients.wants_segment_state());
    desk.clients.segment_state_asked();
    desk.clients.segment_state_read(desk.context.tip.round);
    BOOST_TEST(!desk.clients.wants_segment_state());
    BOOST_REQUIRE(desk.clients.next_wakeup().has_value());
    BOOST_TEST((*desk.clients.next_wakeup() > *wakeup));
    desk.durable();
    BOOST_TEST(!desk.clients.next_wakeup().has_value());
    BOOST_TEST(desk.said_of<Ack>().size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
