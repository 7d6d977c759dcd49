// How a node shares its memory, its bids and its throughput fairly among clients.
#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(fairness)

// Regression: only part of a push is accepted.
BOOST_AUTO_TEST_CASE(a_client_that_exceeds_its_window_gets_a_single_busy_reply) {
    ClientsFixture fixture{small_limits()};
    fixture.open_session("c", "id", 7);
    std::uint64_t next = 1;
    std::vector<Busy> busy;
    while (busy.empty() && next < 100) {
        fixture.arrive("c", push("id", 7, next, {std::string(900, 'x')}));
        busy = fixture.take_replies_of<Busy>();
        ++next;
    }
    const std::uint64_t refused = next - 1;
    BOOST_REQUIRE_EQUAL(busy.size(), 1U);
    BOOST_TEST(busy.front().first.value == refused);
    BOOST_TEST(busy.front().retry_after_ms > 0U);
    BOOST_TEST(fixture.clients.pending_bytes() <= small_limits().client_limits.window_bytes + 200 * refused);
    fixture.arrive("c", push("id", 7, refused + 1, {"later"}));
    fixture.arrive("c", push("id", 7, refused + 2, {"later"}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == refused - 1);
    static_cast<void>(fixture.take_replies());
    fixture.arrive("c", push("id", 7, refused + 1, {"later"}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.arrive("c", push("id", 7, refused, {"again"}));
    fixture.arrive("c", push("id", 7, refused + 1, {"later"}));
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == refused + 1);
}

BOOST_AUTO_TEST_CASE(the_pending_bytes_of_all_clients_together_are_bounded) {
    auto config = small_limits();
    config.pending_bytes = 5000;
    ClientsFixture fixture{config};
    fixture.open_session("a", "a", 1);
    fixture.open_session("b", "b", 2);
    for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
        fixture.arrive("a", push("a", 1, sequence, {std::string(900, 'x')}));
        fixture.arrive("b", push("b", 2, sequence, {std::string(900, 'x')}));
    }
    BOOST_TEST(!fixture.take_replies_of<Busy>().empty());
    BOOST_TEST(fixture.clients.pending_bytes() <= 5000U);
}

BOOST_AUTO_TEST_CASE(a_batch_as_large_as_the_window_is_accepted_if_nothing_else_is_queued) {
    auto config = small_limits();
    config.client_limits = {.message_bytes = 7000, .batch_bytes = 7999, .window_bytes = 4000};
    ClientsFixture fixture{config};
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {std::string(7000, 'x')}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Ack>().size() == 1U);
}

BOOST_AUTO_TEST_CASE(only_the_first_batch_of_a_bid_may_exceed_the_bid_size_limit) {
    ClientsFixture fixture{small_limits()};
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {std::string(900, 'a'), std::string(900, 'a'), std::string(900, 'a')}));
    fixture.arrive("c", push("id", 7, 4, {std::string(900, 'b')}));
    fixture.arrive("c", push("id", 7, 5, {std::string(900, 'c')}));
    fixture.arrive("c", push("id", 7, 6, {std::string(900, 'd')}));
    auto first = fixture.clients.make_bid({.capacity = 1'000'000});
    BOOST_REQUIRE(first);
    BOOST_TEST(first->entries.size() == 1U);  // larger than bid_bytes, but the first
    fixture.decide({*first});
    fixture.clients.bid_round_closed(false);
    auto second = fixture.clients.make_bid({.capacity = 1'000'000});
    BOOST_REQUIRE(second);
    BOOST_TEST(second->entries.size() == 2U);
    std::size_t sum = 0;
    for (const auto& entry : second->entries) sum += entry.bytes;
    BOOST_TEST(sum == second->bytes());
    BOOST_TEST(sum <= small_limits().bid_bytes);
}

BOOST_AUTO_TEST_CASE(a_bid_may_exceed_the_tokens_free_space_only_if_the_token_is_empty) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {std::string(9000, 'a')}));
    BOOST_TEST(!fixture.clients.make_bid({.capacity = 8999}).has_value());
    BOOST_TEST(!fixture.clients.has_bid());
    BOOST_TEST(!fixture.clients.make_bid({.capacity = 0}).has_value());
    BOOST_TEST(fixture.clients.make_bid({.capacity = 0, .token_is_empty = true}).has_value());
    BOOST_TEST(fixture.clients.has_bid());
}

BOOST_AUTO_TEST_CASE(a_node_tracks_a_bounded_number_of_clients_and_forgets_the_idlest) {
    ClientsFixture fixture{small_limits()};
    for (int index = 0; index < 50; ++index) {
        const auto id = std::to_string(index);
        fixture.open_session(id, id, 7);
    }
    BOOST_TEST(fixture.clients.known() <= small_limits().clients);
    fixture.arrive("0", push("0", 7, 1, {"x"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    fixture.arrive("49", push("49", 7, 1, {"x"}));
    BOOST_TEST(fixture.has_no_replies());
}

BOOST_AUTO_TEST_CASE(clients_beyond_the_limit_are_told_to_retry) {
    ClientsFixture fixture{small_limits()};
    for (int index = 0; index < 50; ++index) fixture.arrive(std::to_string(index), hello(std::to_string(index), 7));
    BOOST_TEST(fixture.clients.known() <= small_limits().clients);
    BOOST_TEST(fixture.take_replies_of<Busy>().size() == 50 - small_limits().clients);
}

BOOST_AUTO_TEST_CASE(repeated_hellos_from_one_client_occupy_only_one_table_entry) {
    ClientsFixture fixture{small_limits()};
    for (int index = 0; index < 1000; ++index) fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    for (int index = 0; index < 1000; ++index) fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    const auto bid = fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true});
    BOOST_REQUIRE(bid);
    BOOST_TEST(bid->entries.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_flood_of_byes_uses_no_more_memory_than_the_window) {
    ClientsFixture fixture{small_limits()};
    fixture.open_session("c", "id", 7);
    for (int index = 0; index < 10'000; ++index) fixture.arrive("c", bye("id", 7));
    BOOST_TEST(fixture.clients.pending_bytes() <= small_limits().client_limits.window_bytes);
}

BOOST_AUTO_TEST_CASE(many_pushes_to_an_ended_session_share_a_single_reject) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.round({bid_of(1, {{fixture.session_epoch("id"), bye("id", 7)}})});
    for (int index = 0; index < 1000; ++index) fixture.arrive("c", push("id", 7, 1, {"late"}));
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    fixture.arrive("c", push("id", 7, 1, {"late"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
}

BOOST_AUTO_TEST_CASE(a_small_message_does_not_wait_for_the_whole_window_of_another_client) {
    ClientsFixture fixture;
    fixture.open_session("bulk", "bulk", 1);
    fixture.open_session("tea", "tea", 2);
    for (std::uint64_t first = 1; first <= 80; ++first)
        fixture.arrive("bulk", push("bulk", 1, first, {std::string(100'000, 'x')}));
    for (std::uint64_t round = 1; round <= 16; ++round) {
        fixture.arrive("tea", push("tea", 2, round, {"milk"}));
        if (round == 8) fixture.view_change();
        fixture.round();
        BOOST_TEST(fixture.context.sessions.find("tea")->last.value == round);
        BOOST_TEST(fixture.context.sessions.find("bulk")->last.value == 5 * round);
        fixture.make_durable();
    }
}

BOOST_AUTO_TEST_CASE(backlogged_clients_get_equal_bytes_regardless_of_their_batch_sizes) {
    ClientsFixture fixture;
    fixture.open_session("a", "a", 1);
    fixture.open_session("b", "b", 2);
    for (std::uint64_t first = 1; first <= 80; ++first)
        fixture.arrive("a", push("a", 1, first, {std::string(100'000, 'x')}));
    for (std::uint64_t first = 1; first <= 800; ++first)
        fixture.arrive("b", push("b", 2, first, {std::string(10'000, 'x')}));
    while (fixture.context.sessions.find("a")->last.value < 40) fixture.round();
    const auto of_b = fixture.context.sessions.find("b")->last.value;
    BOOST_TEST((of_b > 370 && of_b < 430), of_b);
}

BOOST_AUTO_TEST_CASE(a_client_cannot_exceed_its_share_of_the_output_with_empty_messages) {
    ClientsFixture fixture;
    fixture.open_session("a", "empty", 1);
    fixture.open_session("b", "usual", 2);
    for (std::uint64_t first = 1; first < 70'000; first += 1000) {
        fixture.arrive("a", push("empty", 1, first, std::vector<std::string>(1000)));
        fixture.arrive("b", push("usual", 2, first, std::vector(1000, std::string(100, 'x'))));
    }
    while (fixture.context.sessions.find("empty")->last.value < 60'000) fixture.round();
    BOOST_TEST(fixture.context.sessions.find("usual")->last.value > 20'000U);
}

BOOST_AUTO_TEST_CASE(small_messages_cannot_starve_a_batch_that_needs_a_whole_bid) {
    ClientsFixture fixture;
    fixture.open_session("bulk", "bulk", 1);
    fixture.open_session("tea", "tea", 2);
    fixture.arrive("bulk", push("bulk", 1, 1, {std::string(900'000, 'x')}));
    for (std::uint64_t round = 1; round <= 2; ++round) {
        fixture.arrive("tea", push("tea", 2, round, {"milk"}));
        fixture.round();
    }
    BOOST_TEST(fixture.context.sessions.find("bulk")->last.value == 1U);
}

BOOST_AUTO_TEST_CASE(greedy_clients_leave_queue_space_for_a_client_with_nothing_queued) {
    ClientsFixture fixture{small_limits()};
    for (const auto* id : {"a", "b", "c", "tea"}) fixture.open_session(id, id, 1);
    for (std::uint64_t first = 1; first <= 100; ++first) {
        for (const auto* id : {"a", "b", "c"}) fixture.arrive(id, push(id, 1, first, {std::string(100, 'x')}));
    }
    BOOST_TEST(fixture.take_replies_of<Busy>().size() == 3U);
    fixture.arrive("tea", push("tea", 1, 1, {std::string(1000, 'x')}));
    BOOST_TEST(fixture.has_no_replies());
}

BOOST_AUTO_TEST_CASE(a_flood_of_plain_text_leaves_capacity_for_other_plain_text_clients) {
    for (const std::string key : {"", "alice"}) {
        ClientsFixture fixture{small_limits()};
        const auto flood = [&] {
            for (int index = 0; index < 100; ++index) {  // a key may use many connections
                const auto text = Blob::copy(std::string(100, 'x'));
                if (key.empty()) fixture.arrive("flood", text);
                else fixture.arrive_with_key(key, std::to_string(index), text);
            }
            return fixture.take_replies_of<TextError>().size();
        };
        const auto refused = flood();
        BOOST_TEST(refused > 0U);
        fixture.arrive("tea", Blob::copy(std::string(1000, 'x')));
        BOOST_TEST(fixture.has_no_replies());
        fixture.run();
        BOOST_TEST(fixture.take_replies_of<TextOk>().size() == 101 - refused);
        BOOST_TEST(flood() == refused, "the sender gets its part back");
    }
}

BOOST_AUTO_TEST_CASE(all_traffic_that_uses_one_key_shares_that_keys_rate_limit) {
    ClientsFixture fixture;
    for (const auto* id : {"alice/1", "alice/2", "bob"}) fixture.open_session(id, id, 1);
    const std::string alice = "alice";
    const auto push_600 = [&](const char* id, std::uint64_t first, const std::string& key) {
        fixture.arrive_with_key(key, id, push(id, 1, first, {std::string(595, 'x')}), 1000);  // and 5 of msgpack
    };
    push_600("alice/1", 1, alice);
    push_600("alice/1", 1, alice);  // a repeat costs nothing
    push_600("alice/2", 1, alice);
    push_600("bob", 1, "bob");
    BOOST_TEST(fixture.has_no_replies());
    push_600("alice/1", 2, alice);
    push_600("alice/1", 3, alice);
    BOOST_TEST((fixture.only_reply<Busy>() == Busy{"alice/1", {2}, 1200}));
    fixture.arrive_with_key(alice, "text", Blob::copy("milk"), 1000);
    BOOST_TEST(fixture.only_reply<TextError>().text == "alice may push 1000 bytes per second; try again in 1200 ms");

    fixture.tick(std::chrono::hours{1});  // a long pause earns no more than a short one
    for (std::uint64_t first = 2; first <= 4; ++first) push_600("alice/1", first, alice);
    BOOST_TEST(fixture.only_reply<Busy>().first.value == 4U);
    fixture.run();
    BOOST_TEST(fixture.context.sessions.find("alice/1")->last.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_key_gains_no_throughput_by_using_many_client_ids) {
    ClientsFixture fixture;
    const std::vector<std::string> ids{"alice/1", "alice/2", "alice/3", "alice/4", "alice/5", "alice/6"};
    for (const auto& id : ids) fixture.open_session(id, id, 1);
    fixture.open_session("bob", "bob", 1);
    const std::string payload(10'000, 'x');
    for (std::uint64_t first = 1; first <= 400; ++first) {
        for (const auto& id : ids) fixture.arrive_with_key("alice", id, push(id, 1, first, {payload}));
        fixture.arrive_with_key("bob", "bob", push("bob", 1, first, {payload}));
    }
    BOOST_TEST(fixture.has_no_replies());
    while (fixture.context.sessions.find("bob")->last.value < 300) fixture.round();
    const auto of_bob = fixture.context.sessions.find("bob")->last.value;
    for (const auto& id : ids) {
        const auto six_times = 6 * fixture.context.sessions.find(id)->last.value;
        BOOST_CHECK_MESSAGE((six_times + 20 > of_bob && six_times < of_bob + 20),
                            id << ": " << six_times << " to " << of_bob);
    }
}

BOOST_AUTO_TEST_CASE(a_connection_without_a_key_gains_no_throughput_by_using_many_client_ids) {
    ClientsFixture fixture;
    for (const auto* id : {"a", "b", "c"}) fixture.open_session("many", id, 1);
    fixture.open_session("one", "d", 1);
    const std::string payload(10'000, 'x');
    for (std::uint64_t first = 1; first <= 400; ++first) {
        for (const auto* id : {"a", "b", "c"}) fixture.arrive("many", push(id, 1, first, {payload}));
        fixture.arrive("one", push("d", 1, first, {payload}));
    }
    while (fixture.context.sessions.find("d")->last.value < 300) fixture.round();
    BOOST_TEST(fixture.context.sessions.find("a")->last.value < 120U);
}

BOOST_AUTO_TEST_CASE(a_client_that_moves_to_another_connection_keeps_the_order_of_its_batches) {
    ClientsFixture fixture;
    fixture.open_session("old", "id", 1);
    const std::string payload(100'000, 'x');
    for (std::uint64_t first = 1; first <= 10; ++first) fixture.arrive("old", push("id", 1, first, {payload}));
    fixture.closed = ClientsFixture::connection_of("old");
    fixture.arrive("new", hello("id", 1, 10, fixture.session_epoch("id")));
    fixture.answer_segment_polls();
    fixture.arrive("new", push("id", 1, 11, {"small"}));
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Reject>().empty());
    BOOST_TEST(fixture.context.sessions.find("id")->last.value == 11U);
}

BOOST_AUTO_TEST_CASE(a_key_gains_no_extra_turns_by_sending_many_hellos) {
    auto config = three_node_config();
    config.bid_bytes = 2000;
    ClientsFixture fixture{config};
    fixture.open_session("bob", "bob", 1);
    for (int number = 0; number < 1000; ++number)
        fixture.arrive_with_key("alice", "a", hello("alice/" + std::to_string(number), 1));
    fixture.answer_segment_polls();
    fixture.arrive_with_key("bob", "bob", push("bob", 1, 1, {"milk"}));
    fixture.round();
    BOOST_TEST(fixture.context.sessions.find("bob")->last.value == 1U);
}

BOOST_AUTO_TEST_CASE(one_key_can_fill_at_most_half_of_the_queue_memory) {
    auto config = small_limits();
    config.clients = 100;
    ClientsFixture fixture{config};
    for (int number = 0; number < 50; ++number) fixture.open_session("a", "alice/" + std::to_string(number), 1);
    const auto flood = [&] {
        for (int number = 0; number < 50; ++number) {
            const auto id = "alice/" + std::to_string(number);
            const auto first = fixture.context.sessions.find(id)->last.value + 1;
            fixture.arrive_with_key("alice", "a", push(id, 1, first, {std::string(500, 'x')}));
        }
        return fixture.clients.pending_bytes();
    };
    const auto taken = flood();
    BOOST_TEST((taken > 9000U && taken < 11'000U), taken);
    while (fixture.clients.has_work()) fixture.round();
    BOOST_TEST(flood() == taken);
}

BOOST_AUTO_TEST_CASE(one_key_cannot_fill_the_session_table) {
    auto config = three_node_config();
    config.sessions = 90;
    ClientsFixture fixture{config};
    for (int number = 0; number < 100; ++number) fixture.arrive("a", hello("alice/" + std::to_string(number), 1));
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Welcome>().size() == 80U);
    fixture.arrive("a", hello("alice/late", 1));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Reject>().text ==
               "the ledger has 80 sessions, and none is idle; 80 of them begin with 'alice/'");

    fixture.arrive("a", bye("alice/0", 1));
    fixture.run();
    fixture.open_session("a", "alice/after a bye", 1);
    fixture.open_session("b", "bob/1", 1);
    fixture.open_session("t", "tea", 1);
    fixture.tick(std::chrono::hours{25});
    fixture.open_session("a", "alice/instead of an idle one", 1);
    BOOST_TEST(fixture.context.sessions.size() == 82U);
}

BOOST_AUTO_TEST_CASE(one_key_cannot_evict_all_idle_sessions) {
    auto config = three_node_config();
    config.sessions = 90;
    ClientsFixture fixture{config};
    const auto welcomed = [&](const std::string& prefix) {
        for (int number = 0; number < 100; ++number) fixture.arrive("a", hello(prefix + std::to_string(number), 1));
        fixture.run();
        return fixture.take_replies_of<Welcome>().size();
    };
    BOOST_TEST(welcomed("old ") == 90U);
    fixture.tick(std::chrono::hours{25});
    BOOST_TEST(welcomed("alice/") == 80U);
    fixture.tick(std::chrono::hours{25});
    BOOST_TEST(welcomed("alice/again ") == 80U);
    BOOST_TEST(welcomed("bob/") == 10U);
}

BOOST_AUTO_TEST_SUITE_END()
