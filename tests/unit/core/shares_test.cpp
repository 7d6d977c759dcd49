// How a node shares its memory, its bids and its throughput fairly among clients.
#include "tests/unit/core/world/desk.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(shares)

// Regression: only part of a push is accepted.
BOOST_AUTO_TEST_CASE(a_full_window_is_busy_once_and_drops_until_the_expected_batch_comes) {
    Desk desk{small_limits()};
    desk.greet("c", "id", 7);
    std::uint64_t next = 1;
    std::vector<Busy> busy;
    while (busy.empty() && next < 100) {
        desk.arrive("c", push("id", 7, next, {std::string(900, 'x')}));
        busy = desk.said_of<Busy>();
        ++next;
    }
    const std::uint64_t refused = next - 1;
    BOOST_REQUIRE_EQUAL(busy.size(), 1U);
    BOOST_TEST(busy.front().first.value == refused);
    BOOST_TEST(busy.front().retry_after_ms > 0U);
    BOOST_TEST(desk.clients.pending_bytes() <= small_limits().client_limits.window_bytes + 200 * refused);
    desk.arrive("c", push("id", 7, refused + 1, {"later"}));
    desk.arrive("c", push("id", 7, refused + 2, {"later"}));
    BOOST_TEST(desk.silent());
    desk.run();
    BOOST_TEST(desk.context.sessions.find("id")->last.value == refused - 1);
    static_cast<void>(desk.said());
    desk.arrive("c", push("id", 7, refused + 1, {"later"}));
    BOOST_TEST(desk.silent());
    desk.arrive("c", push("id", 7, refused, {"again"}));
    desk.arrive("c", push("id", 7, refused + 1, {"later"}));
    desk.run();
    BOOST_TEST(desk.context.sessions.find("id")->last.value == refused + 1);
}

BOOST_AUTO_TEST_CASE(the_pending_bytes_of_all_clients_together_are_bounded) {
    auto config = small_limits();
    config.pending_bytes = 5000;
    Desk desk{config};
    desk.greet("a", "a", 1);
    desk.greet("b", "b", 2);
    for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
        desk.arrive("a", push("a", 1, sequence, {std::string(900, 'x')}));
        desk.arrive("b", push("b", 2, sequence, {std::string(900, 'x')}));
    }
    BOOST_TEST(!desk.said_of<Busy>().empty());
    BOOST_TEST(desk.clients.pending_bytes() <= 5000U);
}

BOOST_AUTO_TEST_CASE(a_batch_as_large_as_the_window_is_taken_when_nothing_else_waits) {
    auto config = small_limits();
    config.client_limits = {.message_bytes = 7000, .batch_bytes = 7999, .window_bytes = 4000};
    Desk desk{config};
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {std::string(7000, 'x')}));
    BOOST_TEST(desk.silent());
    desk.run();
    BOOST_TEST(desk.said_of<Ack>().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_bid_has_one_batch_of_any_size_and_further_ones_up_to_bid_bytes) {
    Desk desk{small_limits()};
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {std::string(900, 'a'), std::string(900, 'a'), std::string(900, 'a')}));
    desk.arrive("c", push("id", 7, 4, {std::string(900, 'b')}));
    desk.arrive("c", push("id", 7, 5, {std::string(900, 'c')}));
    desk.arrive("c", push("id", 7, 6, {std::string(900, 'd')}));
    auto first = desk.clients.make_bid(1'000'000, false);
    BOOST_REQUIRE(first);
    BOOST_TEST(first->entries.size() == 1U);  // larger than bid_bytes, but the first
    desk.decide({*first});
    desk.clients.bid_round_closed(false);
    auto second = desk.clients.make_bid(1'000'000, false);
    BOOST_REQUIRE(second);
    BOOST_TEST(second->entries.size() == 2U);
    std::size_t sum = 0;
    for (const auto& entry : second->entries) sum += entry.bytes;
    BOOST_TEST(sum == second->bytes());
    BOOST_TEST(sum <= small_limits().bid_bytes);
}

BOOST_AUTO_TEST_CASE(a_full_token_gets_no_bid_and_an_empty_one_a_batch_of_any_size) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.arrive("c", push("id", 7, 1, {std::string(9000, 'a')}));
    BOOST_TEST(!desk.clients.make_bid(8999, false).has_value());
    BOOST_TEST(!desk.clients.has_bid());
    BOOST_TEST(!desk.clients.make_bid(0, false).has_value());
    BOOST_TEST(desk.clients.make_bid(0, true).has_value());
    BOOST_TEST(desk.clients.has_bid());
}

BOOST_AUTO_TEST_CASE(the_clients_a_node_remembers_are_bounded_and_the_idlest_is_forgotten) {
    Desk desk{small_limits()};
    for (int index = 0; index < 50; ++index) {
        const auto id = std::to_string(index);
        desk.greet(id, id, 7);
    }
    BOOST_TEST(desk.clients.known() <= small_limits().clients);
    desk.arrive("0", push("0", 7, 1, {"x"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::hello_first));
    desk.arrive("49", push("49", 7, 1, {"x"}));
    BOOST_TEST(desk.silent());
}

BOOST_AUTO_TEST_CASE(more_clients_than_can_be_remembered_at_once_are_told_to_come_again) {
    Desk desk{small_limits()};
    for (int index = 0; index < 50; ++index) desk.arrive(std::to_string(index), hello(std::to_string(index), 7));
    BOOST_TEST(desk.clients.known() <= small_limits().clients);
    BOOST_TEST(desk.said_of<Busy>().size() == 50 - small_limits().clients);
}

BOOST_AUTO_TEST_CASE(a_flood_of_greetings_of_one_client_costs_one_entry) {
    Desk desk{small_limits()};
    for (int index = 0; index < 1000; ++index) desk.arrive("c", hello("id", 7));
    desk.words();
    for (int index = 0; index < 1000; ++index) desk.arrive("c", hello("id", 7));
    desk.words();
    const auto bid = desk.clients.make_bid(1'000'000, true);
    BOOST_REQUIRE(bid);
    BOOST_TEST(bid->entries.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_flood_of_byes_costs_no_more_than_the_window) {
    Desk desk{small_limits()};
    desk.greet("c", "id", 7);
    for (int index = 0; index < 10'000; ++index) desk.arrive("c", bye("id", 7));
    BOOST_TEST(desk.clients.pending_bytes() <= small_limits().client_limits.window_bytes);
}

BOOST_AUTO_TEST_CASE(a_flood_of_pushes_to_an_ended_session_costs_one_refusal_for_each_sync) {
    Desk desk;
    desk.greet("c", "id", 7);
    desk.round({bid_of(1, {{desk.session_epoch("id"), bye("id", 7)}})});
    for (int index = 0; index < 1000; ++index) desk.arrive("c", push("id", 7, 1, {"late"}));
    BOOST_TEST(desk.silent());
    desk.durable();
    BOOST_TEST((desk.only<Reject>().code == RejectCode::session_retired));
    desk.arrive("c", push("id", 7, 1, {"late"}));
    BOOST_TEST((desk.only<Reject>().code == RejectCode::session_retired));
}

BOOST_AUTO_TEST_CASE(a_small_message_does_not_wait_for_the_whole_window_of_another_client) {
    Desk desk;
    desk.greet("bulk", "bulk", 1);
    desk.greet("tea", "tea", 2);
    for (std::uint64_t first = 1; first <= 80; ++first)
        desk.arrive("bulk", push("bulk", 1, first, {std::string(100'000, 'x')}));
    for (std::uint64_t round = 1; round <= 16; ++round) {
        desk.arrive("tea", push("tea", 2, round, {"milk"}));
        if (round == 8) desk.view_change();
        desk.round();
        BOOST_TEST(desk.context.sessions.find("tea")->last.value == round);
        BOOST_TEST(desk.context.sessions.find("bulk")->last.value == 5 * round);
        desk.durable();
    }
}

BOOST_AUTO_TEST_CASE(clients_that_all_have_much_get_the_same_bytes_whatever_their_batches) {
    Desk desk;
    desk.greet("a", "a", 1);
    desk.greet("b", "b", 2);
    for (std::uint64_t first = 1; first <= 80; ++first)
        desk.arrive("a", push("a", 1, first, {std::string(100'000, 'x')}));
    for (std::uint64_t first = 1; first <= 800; ++first)
        desk.arrive("b", push("b", 2, first, {std::string(10'000, 'x')}));
    while (desk.context.sessions.find("a")->last.value < 40) desk.round();
    const auto of_b = desk.context.sessions.find("b")->last.value;
    BOOST_TEST((of_b > 370 && of_b < 430), of_b);
}

BOOST_AUTO_TEST_CASE(empty_messages_do_not_buy_many_times_the_lines_of_another_client) {
    Desk desk;
    desk.greet("a", "empty", 1);
    desk.greet("b", "usual", 2);
    for (std::uint64_t first = 1; first < 70'000; first += 1000) {
        desk.arrive("a", push("empty", 1, first, std::vector<std::string>(1000)));
        desk.arrive("b", push("usual", 2, first, std::vector(1000, std::string(100, 'x'))));
    }
    while (desk.context.sessions.find("empty")->last.value < 60'000) desk.round();
    BOOST_TEST(desk.context.sessions.find("usual")->last.value > 20'000U);
}

BOOST_AUTO_TEST_CASE(small_messages_cannot_pass_a_batch_for_ever_that_needs_a_bid_of_its_own) {
    Desk desk;
    desk.greet("bulk", "bulk", 1);
    desk.greet("tea", "tea", 2);
    desk.arrive("bulk", push("bulk", 1, 1, {std::string(900'000, 'x')}));
    for (std::uint64_t round = 1; round <= 2; ++round) {
        desk.arrive("tea", push("tea", 2, round, {"milk"}));
        desk.round();
    }
    BOOST_TEST(desk.context.sessions.find("bulk")->last.value == 1U);
}

BOOST_AUTO_TEST_CASE(greedy_clients_leave_capacity_for_one_that_has_nothing_waiting) {
    Desk desk{small_limits()};
    for (const auto* id : {"a", "b", "c", "tea"}) desk.greet(id, id, 1);
    for (std::uint64_t first = 1; first <= 100; ++first) {
        for (const auto* id : {"a", "b", "c"}) desk.arrive(id, push(id, 1, first, {std::string(100, 'x')}));
    }
    BOOST_TEST(desk.said_of<Busy>().size() == 3U);
    desk.arrive("tea", push("tea", 1, 1, {std::string(1000, 'x')}));
    BOOST_TEST(desk.silent());
}

BOOST_AUTO_TEST_CASE(a_flood_of_plain_text_leaves_capacity_for_the_texts_of_others) {
    for (const std::string key : {"", "alice"}) {
        Desk desk{small_limits()};
        const auto flood = [&] {
            for (int index = 0; index < 100; ++index) {  // a key may use many connections
                const auto text = Blob::copy(std::string(100, 'x'));
                if (key.empty()) desk.arrive("flood", text);
                else desk.arrive_with_key(key, std::to_string(index), text);
            }
            return desk.said_of<TextError>().size();
        };
        const auto refused = flood();
        BOOST_TEST(refused > 0U);
        desk.arrive("tea", Blob::copy(std::string(1000, 'x')));
        BOOST_TEST(desk.silent());
        desk.run();
        BOOST_TEST(desk.said_of<TextOk>().size() == 101 - refused);
        BOOST_TEST(flood() == refused, "the sender gets its part back");
    }
}

BOOST_AUTO_TEST_CASE(all_client_ids_and_texts_of_a_key_share_its_rate) {
    Desk desk;
    for (const auto* id : {"alice/1", "alice/2", "bob"}) desk.greet(id, id, 1);
    const std::string alice = "alice";
    const auto push_600 = [&](const char* id, std::uint64_t first, const std::string& key) {
        desk.arrive_with_key(key, id, push(id, 1, first, {std::string(595, 'x')}), 1000);  // and 5 of msgpack
    };
    push_600("alice/1", 1, alice);
    push_600("alice/1", 1, alice);  // a repeat costs nothing
    push_600("alice/2", 1, alice);
    push_600("bob", 1, "bob");
    BOOST_TEST(desk.silent());
    push_600("alice/1", 2, alice);
    push_600("alice/1", 3, alice);
    BOOST_TEST((desk.only<Busy>() == Busy{"alice/1", {2}, 1200}));
    desk.arrive_with_key(alice, "text", Blob::copy("milk"), 1000);
    BOOST_TEST(desk.only<TextError>().text == "alice may push 1000 bytes per second; try again in 1200 ms");

    desk.tick(std::chrono::hours{1});  // a long pause earns no more than a short one
    for (std::uint64_t first = 2; first <= 4; ++first) push_600("alice/1", first, alice);
    BOOST_TEST(desk.only<Busy>().first.value == 4U);
    desk.run();
    BOOST_TEST(desk.context.sessions.find("alice/1")->last.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_key_with_many_ids_gets_no_more_bytes_than_a_key_with_one) {
    Desk desk;
    const std::vector<std::string> ids{"alice/1", "alice/2", "alice/3", "alice/4", "alice/5", "alice/6"};
    for (const auto& id : ids) desk.greet(id, id, 1);
    desk.greet("bob", "bob", 1);
    const std::string payload(10'000, 'x');
    for (std::uint64_t first = 1; first <= 400; ++first) {
        for (const auto& id : ids) desk.arrive_with_key("alice", id, push(id, 1, first, {payload}));
        desk.arrive_with_key("bob", "bob", push("bob", 1, first, {payload}));
    }
    BOOST_TEST(desk.silent());
    while (desk.context.sessions.find("bob")->last.value < 300) desk.round();
    const auto of_bob = desk.context.sessions.find("bob")->last.value;
    for (const auto& id : ids) {
        const auto six_times = 6 * desk.context.sessions.find(id)->last.value;
        BOOST_TEST((six_times + 20 > of_bob && six_times < of_bob + 20), id << ": " << six_times << " to " << of_bob);
    }
}

BOOST_AUTO_TEST_CASE(without_keys_a_connection_with_many_ids_gets_no_more_bytes_than_one_with_one) {
    Desk desk;
    for (const auto* id : {"a", "b", "c"}) desk.greet("many", id, 1);
    desk.greet("one", "d", 1);
    const std::string payload(10'000, 'x');
    for (std::uint64_t first = 1; first <= 400; ++first) {
        for (const auto* id : {"a", "b", "c"}) desk.arrive("many", push(id, 1, first, {payload}));
        desk.arrive("one", push("d", 1, first, {payload}));
    }
    while (desk.context.sessions.find("d")->last.value < 300) desk.round();
    BOOST_TEST(desk.context.sessions.find("a")->last.value < 120U);
}

BOOST_AUTO_TEST_CASE(a_client_that_moves_to_another_connection_keeps_the_order_of_its_batches) {
    Desk desk;
    desk.greet("old", "id", 1);
    const std::string payload(100'000, 'x');
    for (std::uint64_t first = 1; first <= 10; ++first) desk.arrive("old", push("id", 1, first, {payload}));
    desk.closed = Desk::line("old");
    desk.arrive("new", hello("id", 1, 10, desk.session_epoch("id")));
    desk.words();
    desk.arrive("new", push("id", 1, 11, {"small"}));
    desk.run();
    BOOST_TEST(desk.said_of<Reject>().empty());
    BOOST_TEST(desk.context.sessions.find("id")->last.value == 11U);
}

BOOST_AUTO_TEST_CASE(the_hellos_of_a_key_take_its_turn_and_not_one_each) {
    auto config = one_of_three();
    config.bid_bytes = 2000;
    Desk desk{config};
    desk.greet("bob", "bob", 1);
    for (int number = 0; number < 1000; ++number)
        desk.arrive_with_key("alice", "a", hello("alice/" + std::to_string(number), 1));
    desk.words();
    desk.arrive_with_key("bob", "bob", push("bob", 1, 1, {"milk"}));
    desk.round();
    BOOST_TEST(desk.context.sessions.find("bob")->last.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_key_with_many_ids_leaves_half_of_the_memory_and_gets_its_part_back) {
    auto config = small_limits();
    config.clients = 100;
    Desk desk{config};
    for (int number = 0; number < 50; ++number) desk.greet("a", "alice/" + std::to_string(number), 1);
    const auto flood = [&] {
        for (int number = 0; number < 50; ++number) {
            const auto id = "alice/" + std::to_string(number);
            const auto first = desk.context.sessions.find(id)->last.value + 1;
            desk.arrive_with_key("alice", "a", push(id, 1, first, {std::string(500, 'x')}));
        }
        return desk.clients.pending_bytes();
    };
    const auto taken = flood();
    BOOST_TEST((taken > 9000U && taken < 11'000U), taken);
    while (desk.clients.has_work()) desk.round();
    BOOST_TEST(flood() == taken);
}

BOOST_AUTO_TEST_CASE(the_ids_of_one_key_leave_sessions_for_others) {
    auto config = one_of_three();
    config.sessions = 90;
    Desk desk{config};
    for (int number = 0; number < 100; ++number) desk.arrive("a", hello("alice/" + std::to_string(number), 1));
    desk.run();
    BOOST_TEST(desk.said_of<Welcome>().size() == 80U);
    desk.arrive("a", hello("alice/late", 1));
    desk.run();
    BOOST_TEST(desk.only<Reject>().text ==
               "the ledger has 80 sessions, and none is idle; 80 of them begin with 'alice/'");

    desk.arrive("a", bye("alice/0", 1));
    desk.run();
    desk.greet("a", "alice/after a bye", 1);
    desk.greet("b", "bob/1", 1);
    desk.greet("t", "tea", 1);
    desk.tick(std::chrono::hours{25});
    desk.greet("a", "alice/instead of an idle one", 1);
    BOOST_TEST(desk.context.sessions.size() == 82U);
}

BOOST_AUTO_TEST_CASE(the_ids_of_one_key_cannot_replace_all_idle_sessions_either) {
    auto config = one_of_three();
    config.sessions = 90;
    Desk desk{config};
    const auto welcomed = [&](const std::string& prefix) {
        for (int number = 0; number < 100; ++number) desk.arrive("a", hello(prefix + std::to_string(number), 1));
        desk.run();
        return desk.said_of<Welcome>().size();
    };
    BOOST_TEST(welcomed("old ") == 90U);
    desk.tick(std::chrono::hours{25});
    BOOST_TEST(welcomed("alice/") == 80U);
    desk.tick(std::chrono::hours{25});
    BOOST_TEST(welcomed("alice/again ") == 80U);
    BOOST_TEST(welcomed("bob/") == 10U);
}

BOOST_AUTO_TEST_SUITE_END()
