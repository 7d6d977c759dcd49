// When the feed responds to a waiting reader, depending on new messages, free capacity and deadlines.
#include "programs/aneld/feed/waiting_readers.hpp"

#include <boost/test/unit_test.hpp>

#include <format>

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(waiting_readers)

namespace {

constexpr auto plenty = limits::feed_bytes_in_flight_max;

/// Answers are told as text: "a:100 " is at most 100 bytes for reader a, and "b:removed " a refusal of b.
std::string told(const RefusedReader& refusal) {
    return std::format("{}:{} ", refusal.to.routing_id, name_of(refusal.why.fault));
}

struct WaitingReadersFixture {
    WaitingReaders readers{3};
    Instant now{1h};
    WaitingReaders::BytesOf in_flight;
    Round known;

    /// Readers whose names begin with the same letter are one sender.
    std::string ask(const std::string& who, const FeedRequest& request) {
        const auto refusal = readers.add_request({who, {}}, Sender::at(who.substr(0, 1)), encode(request), now, known);
        return refusal ? told(*refusal) : "";
    }
    std::string ask(const std::string& who, std::uint64_t after, std::uint64_t bytes) {
        return ask(who, FeedRead{{.sequence = {after}}, bytes});
    }
    void must_ask(const std::string& who, std::uint64_t after, std::uint64_t bytes) {
        BOOST_REQUIRE_EQUAL(ask(who, after, bytes), "");
    }
    std::string due(std::uint64_t end, std::uint64_t room = plenty) {
        std::string answers;
        const auto serve = [&](const WaitingReaders::Waiting& one) {
            const auto* read = std::get_if<FeedRead>(&one.request);
            const std::size_t bytes = read != nullptr ? read->bytes : 0;
            answers += std::format("{}:{} ", one.from.routing_id, bytes);
            return bytes;
        };
        for (const auto& refusal : readers.serve_due({end}, room, in_flight, now, serve)) answers += told(refusal);
        return answers;
    }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_reader_that_is_behind_gets_a_bounded_batch_immediately, WaitingReadersFixture) {
    must_ask("a", 10, UINT64_MAX);
    must_ask("b", 29, 5);
    BOOST_TEST(due(30) == std::format("a:{} b:5 ", limits::feed_answer_bytes_max));
    BOOST_TEST(readers.waiting() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_reader_at_the_end_waits_for_new_messages_or_for_the_heartbeat, WaitingReadersFixture) {
    must_ask("a", 30, 1000);
    must_ask("b", 31, 1000);
    BOOST_TEST(due(30) == "");
    BOOST_TEST(due(31) == "a:1000 ");
    BOOST_TEST((readers.next_wakeup() == now + feed_heartbeat));
    now += feed_heartbeat - 1us;
    BOOST_TEST(due(31) == "");
    now += 1us;
    BOOST_TEST(due(31) == "b:0 ");
    BOOST_TEST(!readers.next_wakeup());
}

BOOST_FIXTURE_TEST_CASE(searches_and_cursor_checks_are_answered_even_without_free_capacity, WaitingReadersFixture) {
    BOOST_TEST(ask("a", Search{}) == "");
    must_ask("b", 50, 0);
    BOOST_TEST(due(30, 0) == "a:0 b:0 ");
}

BOOST_FIXTURE_TEST_CASE(an_invalid_request_gets_one_error_and_uses_no_slot, WaitingReadersFixture) {
    BOOST_TEST(told(readers.add_request({"a", {}}, {}, as_bytes("rubbish"), now).value()) == "a:malformed ");
    BOOST_TEST(readers.waiting() == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_readers_new_request_replaces_its_old_one, WaitingReadersFixture) {
    must_ask("a", 20, 1000);
    must_ask("a", 20, 10);
    BOOST_TEST(due(30) == "a:10 ");
}

BOOST_FIXTURE_TEST_CASE(the_number_of_waiting_readers_is_bounded, WaitingReadersFixture) {
    for (const auto* who : {"a", "b", "c"}) must_ask(who, 0, 1000);
    BOOST_TEST(ask("d", 0, 1000) == "d:too_many_readers ");
    must_ask("c", 1, 1000);
    BOOST_TEST(readers.waiting() == 3U);
}

// Regression: a reader that does not consume its responses exhausts the node's memory.
BOOST_FIXTURE_TEST_CASE(without_free_capacity_readers_wait_in_order_of_arrival, WaitingReadersFixture) {
    must_ask("a", 0, 100);
    must_ask("b", 0, 100);
    must_ask("c", 0, 10);
    BOOST_TEST(due(1000, 150) == "a:100 c:10 ");
    BOOST_TEST(due(1000, 99) == "");
    BOOST_TEST(readers.lacks_capacity());
    must_ask("d", 1000, 100);
    BOOST_TEST(due(1000, 100) == "b:100 ");
    BOOST_TEST(!readers.lacks_capacity());
}

BOOST_FIXTURE_TEST_CASE(a_sender_that_fills_the_wait_queue_gives_up_a_place_to_another, WaitingReadersFixture) {
    for (const auto* who : {"a1", "a2", "a3"}) must_ask(who, 0, 10);
    BOOST_TEST(ask("a4", 0, 10) == "a4:too_many_readers ");
    BOOST_TEST(ask("b1", 0, 10) == "a3:too_many_readers ");
    BOOST_TEST(ask("b2", 0, 10) == "b2:too_many_readers ");
    BOOST_TEST(due(10) == "a1:10 a2:10 b1:10 ");
}

BOOST_FIXTURE_TEST_CASE(a_sender_that_ignores_its_responses_leaves_capacity_for_other_readers, WaitingReadersFixture) {
    in_flight[Sender::at("a")] = 800;
    for (const auto* who : {"a1", "a2", "b"}) must_ask(who, 0, 100);
    BOOST_TEST(due(5000, 1000) == "a1:100 b:100 ");
}

BOOST_FIXTURE_TEST_CASE(one_senders_bytes_in_flight_do_not_count_against_other_senders, WaitingReadersFixture) {
    for (int host = 0; host < 1000; ++host) in_flight[Sender::at(std::format("host {}", host))] = 1000;
    in_flight[Sender::with_key("a")] = 1000;
    must_ask("a", 0, 100);
    BOOST_TEST(due(5000, 1000) == "a:100 ");
}

BOOST_FIXTURE_TEST_CASE(a_reader_that_waits_too_long_for_capacity_is_sent_to_another_node, WaitingReadersFixture) {
    must_ask("a", 0, 100);
    now += feed_heartbeat;
    BOOST_TEST(due(1000, 99) == "a:too_many_readers ");
}

BOOST_FIXTURE_TEST_CASE(all_readers_are_notified_when_the_node_leaves, WaitingReadersFixture) {
    must_ask("a", 30, 1000);
    must_ask("b", 99, 1000);
    std::string answers;
    for (const auto& refusal : readers.refuse_all({ReadFault::shutting_down, "bye"})) answers += told(refusal);
    BOOST_TEST(answers == "a:shutting_down b:shutting_down ");
    BOOST_TEST(readers.waiting() == 0U);
}

BOOST_FIXTURE_TEST_CASE(identical_cursor_commits_from_one_sender_are_merged, WaitingReadersFixture) {
    const auto taken = [&] {
        std::string who;
        for (const auto& one : readers.take_equal(readers.oldest_commit().value())) who += one.from.routing_id + " ";
        return who;
    };
    for (const auto* who : {"a1", "b", "a2"}) BOOST_TEST(ask(who, CommitCursor{"billing"}) == "");
    now += 1h;
    BOOST_TEST(due(0) == "");
    BOOST_TEST(!readers.next_wakeup());
    BOOST_TEST(taken() == "a1 a2 ");
    BOOST_TEST(ask("b2", CommitCursor{"audit"}) == "");
    must_ask("c", 0, 100);
    BOOST_TEST((readers.next_wakeup() == now + feed_heartbeat));
    for (const auto* expected : {"b ", "b2 "}) BOOST_TEST(taken() == expected);
    BOOST_TEST(!readers.oldest_commit());
}

BOOST_FIXTURE_TEST_CASE(a_search_waits_until_the_folder_has_all_previously_known_rounds, WaitingReadersFixture) {
    known = {7};
    BOOST_TEST(ask("a", Search{}) == "");
    known = {8};
    BOOST_TEST(ask("b", Search{}) == "");
    readers.folder_ends_with({6});
    BOOST_TEST(due(0) == "");
    readers.folder_ends_with({7});
    BOOST_TEST(due(0) == "a:0 ");
    now += feed_heartbeat;
    BOOST_TEST(readers.is_folder_behind(now));
    BOOST_TEST(due(0) == "b:0 ");
}

BOOST_FIXTURE_TEST_CASE(a_sender_gains_no_extra_search_turns_by_opening_many_connections, WaitingReadersFixture) {
    for (const auto* who : {"a1", "a2", "b"}) BOOST_REQUIRE_EQUAL(ask(who, FeedSearch{{}, {9}, {.texts = {who}}}), "");
    std::string turns;
    for (int step = 0; step < 5; ++step) {
        BOOST_TEST(due(30) == "");
        const auto served = readers.take_newest_equal(readers.next_search().value()).value();
        turns += served.from.routing_id + " ";
        BOOST_REQUIRE_EQUAL(ask(served.from.routing_id, served.request), "");
    }
    BOOST_TEST(turns == "a1 b a2 b a1 ");
}

BOOST_FIXTURE_TEST_CASE(a_search_stops_and_is_answered_at_its_deadline, WaitingReadersFixture) {
    BOOST_REQUIRE_EQUAL(ask("a", FeedSearch{}), "");
    must_ask("b", 29, 5);
    BOOST_TEST(due(30) == "b:5 ");
    const auto running = readers.next_search().value();
    now += feed_heartbeat;
    BOOST_TEST(due(30) == "a:0 ");
    BOOST_TEST(!readers.next_search().has_value());
    BOOST_TEST(!readers.take_newest_equal(running).has_value());
}

BOOST_FIXTURE_TEST_CASE(responses_grow_for_a_prompt_reader_while_there_is_room_and_most_for_a_distant_one,
                        WaitingReadersFixture) {
    const auto kib_after = [&](int milliseconds, std::uint64_t used = 0) {
        now += std::chrono::milliseconds{milliseconds};
        in_flight[Sender::at("b")] = used;
        must_ask("a", 10, UINT64_MAX);
        return std::stoi(due(30, limits::feed_bytes_in_flight_max - used).substr(2)) / 1024;
    };
    for (const int kib : {256, 512, 1024, 1024}) BOOST_TEST(kib_after(1) == kib);
    for (const int pause : {500, 500}) BOOST_TEST(kib_after(pause) == 256);
    for (const int kib : {512, 1024, 2048, 4096, 4096}) BOOST_TEST(kib_after(20) == kib);
    BOOST_TEST(kib_after(500) == 256);
    BOOST_TEST(kib_after(20) == 512);
    BOOST_TEST(kib_after(20, limits::feed_bytes_in_flight_max / 8) == 256);
}

BOOST_FIXTURE_TEST_CASE(a_search_does_not_run_while_there_is_no_capacity_for_its_response, WaitingReadersFixture) {
    BOOST_REQUIRE_EQUAL(ask("a", FeedSearch{}), "");
    BOOST_TEST(due(30, limits::feed_answer_bytes_max - 1) == "");
    BOOST_TEST(!readers.next_search().has_value());
    now += feed_heartbeat;
    BOOST_TEST(due(30, limits::feed_answer_bytes_max - 1) == "a:too_many_readers ");
}

BOOST_AUTO_TEST_SUITE_END()
