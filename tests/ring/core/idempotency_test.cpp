// Tests requests with an idempotency key, and the table that remembers the keys.
#include <format>

#include "ring/core/token/results.hpp"
#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(idempotency)

namespace {

struct KeyedFixture : ClientsFixture {
    void ask(const std::string& options, const std::string& text, const Sender& sender = Sender::at("a")) {
        clients.arrived({connection_of(sender.name), Blob::copy(text), sender, 0, Blob::copy(options)});
        clients.check_invariants();
    }
    /// Returns the first two words of each new reply, such as "OK 1;ERR conflict;".
    std::string answers() {
        std::string all;
        for (const auto& reply : take_replies()) {
            const std::string text{as_text(encode(reply.reply))};
            all += text.substr(0, text.find(' ', 4)) + ";";
        }
        return all;
    }
    void push_keyed(const IdempotencyKey& key, const std::string& text = "x", const std::string& client_id = "tea") {
        arrive("a", Blob::of(encode_keyed_push(client_id, 1, key, {{0, text}})));
    }
    Bid bid() { return clients.make_bid({.capacity = context.config.token_bytes, .token_is_empty = true}).value(); }
};

StoredKey numbered_key(std::uint64_t id, std::uint32_t client = 1, std::uint32_t scope = 0) {
    return {{id, id, 0, client, scope}, {id}, 1, {id}};
}

}  // namespace

BOOST_FIXTURE_TEST_CASE(repeats_and_conflicts_are_answered_only_once_the_original_is_durable, KeyedFixture) {
    for (const auto* text : {"one", "one", "other"}) ask("key=k", text);
    round();
    for (const auto* text : {"one", "other"}) ask("time=3 key=k", text, Sender::at("b"));
    BOOST_TEST(clients.unanswered_texts().size() == 5U);
    answer_segment_polls();
    BOOST_TEST(answers() == "");
    BOOST_TEST(clients.unanswered_texts().size() == 5U);
    BOOST_TEST(!clients.has_work());
    make_durable();
    BOOST_TEST(answers() == "OK 1;OK 1;ERR conflict;OK 1;ERR conflict;");
    BOOST_TEST(context.tip.sequence.value == 1U);
    BOOST_TEST(context.sessions.size() == 0U);
    BOOST_TEST(clients.idle());
}

BOOST_FIXTURE_TEST_CASE(a_repeat_waits_for_a_poll_that_began_after_it_arrived, KeyedFixture) {
    ask("key=k", "one");
    run();
    BOOST_TEST(answers() == "OK 1;");
    ask("key=k", "one");
    answer_segment_polls(false);
    BOOST_TEST(answers() == "");
    clients.segment_state_asked();
    ask("key=k", "other");
    clients.segment_state_read(context.tip.round);
    BOOST_TEST(answers() == "OK 1;");
    answer_segment_polls();
    BOOST_TEST(answers() == "ERR conflict;");
    BOOST_TEST(clients.idle());
}

BOOST_FIXTURE_TEST_CASE(a_request_that_was_never_bid_waits_for_a_poll_when_a_round_brings_its_key, KeyedFixture) {
    KeyedFixture other;
    other.ask("key=k", "one");
    ask("key=k", "one");
    decide({other.bid()});
    make_durable();
    BOOST_TEST(answers() == "");
    BOOST_TEST(!clients.has_work());
    answer_segment_polls();
    BOOST_TEST(answers() == "OK 1;");
}

BOOST_FIXTURE_TEST_CASE(with_a_remote_ledger_a_repeat_waits_for_a_round, KeyedFixture) {
    context.config.remote_ledger = true;
    ask("key=k", "one");
    round();
    clients.judge_by_round(true);
    make_durable();
    BOOST_TEST(answers() == "OK 1;");
    ask("key=k", "one");
    BOOST_REQUIRE(clients.has_work() && !clients.wants_segment_state());
    round();
    BOOST_TEST(answers() == "");
    clients.judge_by_round(true);
    BOOST_TEST(answers() == "OK 1;");
    BOOST_TEST(context.tip.sequence.value == 1U);
    BOOST_TEST(clients.idle());
}

// Promise S3: exactly once.
BOOST_FIXTURE_TEST_CASE(the_writer_drops_a_repeat_that_another_node_did_not_recognize, KeyedFixture) {
    KeyedFixture stale;
    stale.ask("key=k", "one");
    ask("key=k", "one");
    run();
    BOOST_TEST(!build_round(context, {stale.bid()}));
}

BOOST_FIXTURE_TEST_CASE(each_time_takes_part_in_the_vote_and_the_sorting_and_uses_no_key, KeyedFixture) {
    for (const auto* options : {"time=30", "time=-10", "time=20", "time=20"}) ask(options, "same");
    const auto ours = bid();
    BOOST_TEST(ours.earliest.value() == -10);
    decide({ours});
    make_durable();
    BOOST_TEST(answers() == "OK 4;OK 1;OK 2;OK 3;");
    BOOST_TEST(context.keys.size() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_batch_stays_together_whatever_its_timestamps, KeyedFixture) {
    arrive("b", Blob::of(encode_keyed_push("tea", 9, {"", "k", 0, "f"}, {{5, "a"}, {99, "b"}, {1, "c"}})));
    ask("time=7", "after");
    ask("time=3", "before");
    run();
    BOOST_TEST((take_replies_of<KeyedAck>() == std::vector<KeyedAck>{{"tea", 9, {2}, 3, {1}, 0}}));
}

BOOST_FIXTURE_TEST_CASE(the_pushes_of_a_keyed_batch_share_an_ack_but_not_their_outcome, KeyedFixture) {
    const auto push = [](std::uint64_t request, std::string_view key, std::string_view text) {
        return Blob::of(encode_keyed_push("tea", request, {"", key, 0, ""}, {{0, text}}));
    };
    const auto batch = [&](const char* from, const std::vector<Blob>& pushes) {
        arrive(from, Blob::of(encode_keyed_batch("tea", pushes)));
    };
    batch("a", {push(1, "k", "one"), push(2, "l", "two"), push(3, "k", "one"), push(4, "k", "other"),
                push(5, "m", "three")});
    batch("b", {push(1, "n", "four")});
    arrive("b", push(2, "o", "five"));
    round();
    BOOST_TEST(take_replies().empty());
    make_durable();
    std::vector<ClientReply> replies;
    for (const auto& reply : take_replies()) replies.push_back(reply.reply);
    BOOST_REQUIRE_EQUAL(replies.size(), 5U);
    BOOST_TEST((replies[0] == ClientReply{KeyedAck{"tea", 1, {1}, 1, {1}, 0, {{2, {2}, 1}, {3, {1}, 1}}}}));
    BOOST_TEST((std::get<KeyedReject>(replies[1]).request == 4 &&
                std::get<KeyedReject>(replies[1]).code == RejectCode::conflict));
    BOOST_TEST((replies[2] == ClientReply{KeyedAck{"tea", 5, {3}, 1, {1}, 0}}));
    BOOST_TEST((replies[3] == ClientReply{KeyedAck{"tea", 1, {4}, 1, {1}, 0}}));
    BOOST_TEST((replies[4] == ClientReply{KeyedAck{"tea", 2, {5}, 1, {1}, 0}}));
}

BOOST_FIXTURE_TEST_CASE(clients_and_scopes_and_parts_have_separate_keys, KeyedFixture) {
    for (int turn = 0; turn < 2; ++turn) {
        for (const auto* client : {"a", "ab"}) {
            for (const IdempotencyKey& key : {IdempotencyKey{"", "bc", 0, "f"},
                                              {"b", "c", 0, "f"},
                                              {"", "c", 0, "f"},
                                              {"", "c", 1, "f"},
                                              {"", "cf", 0, "f"}})
                arrive_with_key(client, std::to_string(turn), Blob::of(encode_keyed_push("tea", 1, key, {{0, "x"}})));
        }
        run();
        BOOST_TEST(context.tip.sequence.value == 10U);
    }
}

BOOST_FIXTURE_TEST_CASE(a_later_part_of_another_body_does_not_count_as_a_repeat, KeyedFixture) {
    // Part 0 of the first body has been evicted, so the key is free again, but its part 1 is still in the table.
    for (const auto* fingerprint : {"first body", "second body"}) {
        push_keyed({"", "k", 1, fingerprint});
        run();
        BOOST_TEST(only_reply<KeyedAck>().first.value == context.tip.sequence.value);
    }
    BOOST_TEST(context.tip.sequence.value == 2U);
}

BOOST_FIXTURE_TEST_CASE(keyed_pushes_do_not_overfill_the_queue, KeyedFixture) {
    context.config.pending_bytes = 20'000;
    for (int number = 0; number < 30; ++number)
        push_keyed({"", std::to_string(number), 0, "f"}, std::string(1000, 'x'));
    BOOST_TEST(clients.pending_bytes() <= 20'000U);
    const auto rejects = take_replies_of<KeyedReject>();
    BOOST_TEST(rejects.size() + clients.pending_messages() == 30U);
    for (const auto& reject : rejects) BOOST_TEST((reject.code == RejectCode::busy));
}

BOOST_FIXTURE_TEST_CASE(a_leaving_node_refuses_a_keyed_push, KeyedFixture) {
    clients.refuse_new(RejectCode::shutting_down, "leaving");
    push_keyed({"", "k", 0, "f"});
    BOOST_TEST((only_reply<KeyedReject>().code == RejectCode::shutting_down));
    BOOST_TEST(clients.idle());
}

BOOST_FIXTURE_TEST_CASE(a_keyed_push_cannot_pose_as_plain_text, KeyedFixture) {
    push_keyed({"", "k", 0, "f"}, "x", "anon:0:000000000000abcd");
    BOOST_TEST((only_reply<KeyedReject>().code == RejectCode::malformed));
    BOOST_TEST(clients.idle());
}

BOOST_FIXTURE_TEST_CASE(a_reply_that_misses_its_durable_notice_polls_the_ledger, KeyedFixture) {
    ask("key=k", "one");
    round();
    BOOST_TEST(!clients.wants_segment_state());
    BOOST_TEST((clients.next_wakeup() == context.now.steady + context.config.timing.durable_recheck));
    tick(context.config.timing.durable_recheck);
    BOOST_TEST(clients.wants_segment_state());
}

BOOST_FIXTURE_TEST_CASE(a_request_that_did_not_fit_on_the_disk_is_told_so, KeyedFixture) {
    ask("key=k", "keyed");
    ask("", "plain");
    static_cast<void>(bid());
    clients.bid_round_closed(true);
    BOOST_TEST(answers() == "ERR disk_full;ERR disk_full;");
}

// Promise S6: honest failure.
BOOST_FIXTURE_TEST_CASE(a_request_that_may_be_stored_is_never_reported_as_refused, KeyedFixture) {
    ask("key=k", "decided");
    round();
    ask("key=k", "decided");
    ask("time=1", "bid");
    static_cast<void>(bid());
    ask("time=1", "only queued");
    clients.refuse_all(RejectCode::no_ring, "why");
    BOOST_TEST(answers() == "ERR unknown;ERR unknown;ERR unknown;ERR no_ring;");
    BOOST_TEST(clients.idle());
}

BOOST_FIXTURE_TEST_CASE(a_node_that_skips_rounds_does_not_bid_a_request_again, KeyedFixture) {
    ask("key=k time=1", "keyed");
    ask("time=2", "timed");
    KeyedFixture writer;
    writer.decide({bid()});
    ask("key=new", "never bid, and no key has been evicted yet");
    ask("time=3", "never bid");
    clients.epoch_left();
    clients.apply_snapshot({{1}, {2}, 0, {}, writer.context.keys.all()});
    clients.bid_again();
    run();
    BOOST_TEST(answers() == "ERR unknown;OK 1;OK 4;OK 3;");
    BOOST_TEST(context.tip.sequence.value == 4U);
}

BOOST_FIXTURE_TEST_CASE(a_node_that_skips_rounds_does_not_bid_a_key_that_may_have_been_evicted, KeyedFixture) {
    context.keys = IdempotencyTable{{.keys_min = 1}};
    ask("key=evicted", "stored through another node");
    ask("", "never bid");
    clients.apply_snapshot({{2}, {2}, 0, {}, {numbered_key(2)}});
    clients.bid_again();
    run();
    BOOST_TEST(answers() == "ERR unknown;OK 3;");
}

BOOST_FIXTURE_TEST_CASE(a_flood_of_keys_does_not_delay_other_senders, KeyedFixture) {
    open_session("session", "tea", 7);
    for (int number = 0; number < 40'000; ++number) ask(std::format("key={}", number), "flood");
    BOOST_TEST(answers().starts_with("ERR busy;"));
    ask("key=mine", "keyed", Sender::at("b"));
    arrive("session", push("tea", 7, 1, {"pushed"}));
    round();
    BOOST_TEST(output.find("keyed") != output.npos);
    BOOST_TEST(output.find("pushed") != output.npos);
    BOOST_TEST(context.keys.size() == limits::bid_keys_max);
}

BOOST_FIXTURE_TEST_CASE(repeats_count_toward_the_rate_of_their_client_key, KeyedFixture) {
    const std::string text(1000, 'x');
    const auto frame = Blob::of(encode_keyed_push("tea", 1, {"", "k", 0, "f"}, {{0, text}}));
    arrive_with_key("tea", "a", frame);
    run();
    for (int number = 0; number < 100; ++number) arrive_with_key("tea", "a", frame, 1000);
    const auto rejects = take_replies_of<KeyedReject>();
    BOOST_REQUIRE(!rejects.empty());
    BOOST_TEST((rejects.back().code == RejectCode::busy));
}

BOOST_FIXTURE_TEST_CASE(repeats_that_wait_for_a_sync_are_limited, KeyedFixture) {
    ask("key=k", "one");
    round();
    for (int number = 0; number < 40'000; ++number) ask("key=k", "one");
    BOOST_TEST(answers().starts_with("ERR busy;"));
}

BOOST_FIXTURE_TEST_CASE(a_sender_without_room_is_busy_but_its_repeats_and_other_senders_are_not, KeyedFixture) {
    context.config.idempotency = {.keys_min = 1, .keys_max = 90};
    context.keys = IdempotencyTable{context.config.idempotency};
    for (int number = 0; number < 100; ++number) ask(std::format("key={}", number), "flood");
    run();
    // The node has accepted them all, and the round's writer has left the rest out.
    BOOST_TEST(context.keys.size() == 90U);
    BOOST_TEST(answers().starts_with("ERR busy;"));
    ask("key=new", "flood");
    ask("key=0", "flood");
    ask("", "needs no key");
    run();
    BOOST_TEST(answers() == "ERR busy;OK 1;OK 91;");
}

BOOST_FIXTURE_TEST_CASE(without_client_keys_a_bulk_load_leaves_room_for_quiet_senders, KeyedFixture) {
    context.config.idempotency = {.keys_min = 10, .keys_affordable = 9000};
    context.keys = IdempotencyTable{context.config.idempotency};
    std::size_t number = 0;
    const auto stores = [&](const std::string& connection, const std::string& client_id) {
        const auto before = context.tip.sequence;
        arrive(connection,
               Blob::of(encode_keyed_push(client_id, 1, {"", std::to_string(++number), 0, ""}, {{0, "x"}})));
        run();
        take_replies();
        return context.tip.sequence > before;
    };
    BOOST_TEST(!clients.refuses_keys());
    while (stores("bulk", "bulk")) {
    }
    BOOST_TEST(context.keys.size() == 8000U);
    BOOST_TEST(clients.refuses_keys());
    BOOST_TEST(!stores("reconnected", "bulk"));
    BOOST_TEST(!stores("bulk", "renamed"));

    for (int count = 0; count < 50; ++count) BOOST_TEST(stores("shop", "shop"));
    // Each newcomer that floods gets a part of what is left, so there is always room for one more.
    for (const auto* flood : {"a", "b", "c", "d", "e"}) {
        while (stores(flood, flood)) {
        }
    }
    ask("key=plain", "text", Sender::at("script"));
    run();
    BOOST_TEST(answers().starts_with("OK"));

    context.now.steady += std::chrono::minutes{1};
    BOOST_TEST(clients.refuses_keys());
    context.now.steady += std::chrono::minutes{2};
    while (context.keys.next_expiry()) context.keys.expire(context.now.steady);
    BOOST_TEST(!clients.refuses_keys());
    BOOST_TEST(stores("bulk", "bulk"));
}

BOOST_FIXTURE_TEST_CASE(a_client_key_gains_nothing_by_new_connections, KeyedFixture) {
    context.config.idempotency = {.keys_min = 10, .keys_affordable = 900};
    context.keys = IdempotencyTable{context.config.idempotency};
    for (int number = 0; number < 900; ++number) {
        clients.arrived({connection_of(std::to_string(number)), Blob::copy("x"), Sender::with_key("alice"), 0,
                         Blob::copy(std::format("key={}", number))});
        run();
    }
    BOOST_TEST(context.keys.size() == 800U);
}

BOOST_AUTO_TEST_CASE(a_node_remembers_more_keys_than_it_can_afford_to_accept) {
    IdempotencyTable table{{.keys_min = 10, .keys_affordable = 20}};
    for (std::uint64_t id = 1; id <= 100; ++id) table.add(std::array{numbered_key(id)}, {});
    BOOST_TEST(table.size() == 100U);
    BOOST_TEST(!table.has_room_for(numbered_key(101, 3).digest));
}

BOOST_AUTO_TEST_CASE(a_merged_result_gives_each_member_only_the_keys_that_it_lacks) {
    const auto result_of = [](std::uint64_t round) {
        return RoundResult{{1}, {round}, {round}, 1, 0, 0, {}, 1, {numbered_key(round)}};
    };
    auto merged = result_of(1);
    BOOST_REQUIRE(merge(merged, result_of(2)) && merge(merged, result_of(3)));
    BOOST_TEST((rest_after({{}, {}, {1}, {1}}, merged).keys == std::vector{numbered_key(2), numbered_key(3)}));
}

BOOST_AUTO_TEST_SUITE_END()
