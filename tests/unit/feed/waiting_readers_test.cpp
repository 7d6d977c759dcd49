// Who waits for output and who is answered, by marks and by the time.
#include <boost/test/unit_test.hpp>

#include "ring/feed/waiting_readers.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(waiting_readers)

namespace {

constexpr auto plenty = limits::feed_bytes_under_way_max;

struct World {
    WaitingReaders readers{"mine", 3};
    Instant now{1h};
    PerGroup<std::uint64_t> in_flight{};

    /// Readers whose names begin with the same letter are one group.
    std::optional<Refusal> ask(const std::string& who, FeedRead request) {
        return readers.add_request({who, {}}, static_cast<Group>(who.front()), encode(request), now);
    }
    void must_ask(const std::string& who, FeedRead request) { BOOST_REQUIRE(!ask(who, std::move(request))); }
    std::vector<ReaderAnswer> due(std::uint64_t end, std::uint64_t room = plenty) {
        return readers.due({0, end}, room, in_flight, now);
    }
};

void check_portion(const ReaderAnswer& answer, const std::string& who, std::uint64_t offset, std::uint64_t bytes) {
    const auto* portion = std::get_if<Portion>(&answer);
    BOOST_REQUIRE(portion != nullptr);
    BOOST_TEST(portion->to.routing_id == who);
    BOOST_TEST(portion->offset == offset);
    BOOST_TEST(portion->bytes == bytes);
}
void check_refusal(const std::optional<ReaderAnswer>& answer, FeedRefusal code) {
    BOOST_REQUIRE(answer.has_value());
    const auto* refusal = std::get_if<Refusal>(&*answer);
    BOOST_REQUIRE(refusal != nullptr);
    BOOST_TEST((refusal->reject.code == code));
    BOOST_TEST(refusal->reject.text.find('\n') == std::string::npos);
}

}  // namespace

BOOST_AUTO_TEST_CASE(what_is_there_is_answered_at_once_and_never_beyond_the_end) {
    World world;
    world.must_ask("a", {"mine", 10, 1000});
    world.must_ask("b", {"", 10, 5});
    const auto answers = world.due(30);
    BOOST_REQUIRE(answers.size() == 2U);
    check_portion(answers[0], "a", 10, 20);
    check_portion(answers[1], "b", 10, 5);
    BOOST_TEST(world.readers.waiting() == 0U);
}

BOOST_AUTO_TEST_CASE(one_answer_is_bounded_whatever_is_asked_for) {
    World world;
    world.must_ask("a", {"", 0, UINT64_MAX});
    check_portion(world.due(UINT64_MAX).at(0), "a", 0, limits::feed_answer_bytes_max);
}

BOOST_AUTO_TEST_CASE(a_reader_at_the_end_waits_for_more_or_for_the_heartbeat) {
    World world;
    world.must_ask("a", {"", 30, 1000});
    world.must_ask("b", {"", 31, 1000});
    BOOST_TEST(world.due(30).empty());
    check_portion(world.due(31).at(0), "a", 30, 1);
    BOOST_TEST((world.readers.next_wakeup() == world.now + feed_heartbeat));
    world.now += feed_heartbeat - 1us;
    BOOST_TEST(world.due(31).empty());
    world.now += 1us;
    check_portion(world.due(31).at(0), "b", 31, 0);
    BOOST_TEST(!world.readers.next_wakeup());
}

BOOST_AUTO_TEST_CASE(a_reader_that_asks_for_no_bytes_hears_of_the_end_at_once) {
    World world;
    world.must_ask("a", {"", 0, 0});
    check_portion(world.due(30).at(0), "a", 0, 0);
    world.must_ask("a", {"", 50, 0});
    check_portion(world.due(30).at(0), "a", 30, 0);
}

BOOST_AUTO_TEST_CASE(a_reader_that_is_ahead_of_this_node_is_told_so_after_a_while) {
    World world;
    world.must_ask("a", {"mine", 31, 1000});
    BOOST_TEST(world.due(30).empty());
    world.now += feed_heartbeat;
    check_refusal(world.due(30).at(0), FeedRefusal::behind);
}

BOOST_AUTO_TEST_CASE(what_was_removed_is_refused_and_a_look_says_where_the_rest_begins) {
    World world;
    const ByteRange there{.begin = 20, .end = 30};
    world.must_ask("a", {"mine", 19, 1000});
    world.must_ask("b", {"mine", 20, 1000});
    world.must_ask("c", {"mine", 0, 0});
    const auto answers = world.readers.due(there, plenty, {}, world.now);
    BOOST_REQUIRE(answers.size() == 3U);
    check_refusal(answers[0], FeedRefusal::removed);
    check_portion(answers[1], "b", 20, 10);
    check_portion(answers[2], "c", 20, 0);
}

BOOST_AUTO_TEST_CASE(another_ledger_is_refused) {
    World world;
    check_refusal(world.ask("a", {"yours", 0, 1000}), FeedRefusal::other_ledger);
    BOOST_TEST(world.readers.waiting() == 0U);
}

BOOST_AUTO_TEST_CASE(rubbish_costs_one_refusal_and_no_place) {
    World world;
    const auto refused = world.readers.add_request({"a", {}}, 0, as_bytes("rubbish"), world.now);
    check_refusal(refused, FeedRefusal::malformed);
    BOOST_TEST(world.readers.waiting() == 0U);
}

BOOST_AUTO_TEST_CASE(a_new_request_of_a_reader_replaces_its_old_one) {
    World world;
    world.must_ask("a", {"", 30, 1000});
    world.must_ask("a", {"", 20, 1000});
    BOOST_TEST(world.readers.waiting() == 1U);
    check_portion(world.due(30).at(0), "a", 20, 10);
}

BOOST_AUTO_TEST_CASE(the_number_of_waiting_readers_is_bounded) {
    World world;
    for (const auto* who : {"a", "b", "c"}) world.must_ask(who, {"", 0, 1000});
    check_refusal(world.ask("d", {"", 0, 1000}), FeedRefusal::too_many_readers);
    world.must_ask("c", {"", 1, 1000});
    BOOST_TEST(world.readers.waiting() == 3U);
}

// The trap: a reader that does not read fills the memory.
BOOST_AUTO_TEST_CASE(without_room_readers_wait_in_their_order) {
    World world;
    world.must_ask("a", {"", 0, 100});
    world.must_ask("b", {"", 0, 100});
    world.must_ask("c", {"", 0, 10});
    auto answers = world.due(1000, 150);
    BOOST_REQUIRE(answers.size() == 2U);
    check_portion(answers[0], "a", 0, 100);
    check_portion(answers[1], "c", 0, 10);
    BOOST_TEST(world.due(1000, 99).empty());
    BOOST_TEST(world.readers.lack_room());
    world.must_ask("d", {"", 1000, 100});
    check_portion(world.due(1000, 100).at(0), "b", 0, 100);
    BOOST_TEST(!world.readers.lack_room());
}

BOOST_AUTO_TEST_CASE(a_group_that_has_all_places_gives_up_its_newest) {
    World world;
    for (const auto* who : {"a1", "a2", "a3"}) world.must_ask(who, {"", 0, 1000});
    BOOST_TEST(world.ask("a4", {"", 0, 1000})->to.routing_id == "a4");
    BOOST_TEST(world.ask("b1", {"", 0, 1000})->to.routing_id == "a3");
    BOOST_TEST(world.ask("b2", {"", 0, 1000})->to.routing_id == "b2");
    check_portion(world.due(10).at(2), "b1", 0, 10);
}

BOOST_AUTO_TEST_CASE(a_group_that_does_not_read_leaves_room_for_others) {
    World world;
    world.in_flight['a'] = 800;
    for (const auto* who : {"a1", "a2", "b"}) world.must_ask(who, {"", 0, 100});
    const auto answers = world.due(5000, 1000);
    BOOST_REQUIRE(answers.size() == 2U);
    check_portion(answers[0], "a1", 0, 100);
    check_portion(answers[1], "b", 0, 100);
}

BOOST_AUTO_TEST_CASE(a_reader_that_finds_no_room_for_a_whole_heartbeat_is_sent_to_another_node) {
    World world;
    world.must_ask("a", {"", 0, 100});
    world.now += feed_heartbeat;
    check_refusal(world.due(1000, 99).at(0), FeedRefusal::too_many_readers);
}

BOOST_AUTO_TEST_CASE(all_are_told_when_the_node_leaves) {
    World world;
    world.must_ask("a", {"", 30, 1000});
    world.must_ask("b", {"", 99, 1000});
    const auto answers = world.readers.refuse_all(FeedRefusal::shutting_down, "bye");
    BOOST_REQUIRE(answers.size() == 2U);
    for (const auto& one : answers) check_refusal(one, FeedRefusal::shutting_down);
    BOOST_TEST(world.readers.waiting() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
