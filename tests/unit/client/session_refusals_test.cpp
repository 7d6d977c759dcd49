// What a session does when a message or the session itself is refused, and after a restart from its outbox.
#include <algorithm>

#include "tests/unit/client/world.hpp"

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(session_refusals)

BOOST_AUTO_TEST_CASE(a_client_id_that_the_key_does_not_allow_ends_the_client) {
    World world;
    world.tick();
    world.step(Connected{});
    world.push("a");
    world.reject(0, RejectCode::wrong_name);
    BOOST_TEST((world.session.state() == LinkState::ended));
    BOOST_TEST((world.outcomes.at(1) == Outcome{Refused{"wrong_name", "why"}}));
}

BOOST_AUTO_TEST_CASE(a_push_that_another_instance_is_in_the_way_of_is_refused_and_ends_the_client) {
    World world{3, {}, 4, 64};
    world.begin();
    world.push_many(4);
    world.push("waits");
    world.ack(1);
    world.reject(2, RejectCode::conflict);  // behind the acks: nothing from 2 on was written, and never will be
    BOOST_TEST(is_durable(world, 1));
    for (std::uint64_t ordinal = 2; ordinal <= 5; ++ordinal) BOOST_TEST(is_refused(world, ordinal));
    BOOST_TEST((std::get<Refused>(world.outcomes.at(2)) == Refused{"conflict", "why"}));
    BOOST_TEST(world.ended.size() == 1U);
    const auto after = push(world.session, 1, "x");
    BOOST_REQUIRE(!after);
    BOOST_TEST(after.error().code == "conflict");
    BOOST_TEST(!world.session.next_wakeup().has_value());
}

BOOST_AUTO_TEST_CASE(a_client_that_has_pushed_nothing_and_is_told_conflict_says_hello_again) {
    World world;
    world.tick();
    world.step(Connected{});
    world.reject(0, RejectCode::conflict);
    BOOST_TEST(world.ended.empty());
    world.meet(3);
    world.push("a");
    world.ack(4);
    BOOST_TEST(is_durable(world, 1));
}

// The trap: a vague error makes a client send a message again under a new number.
BOOST_AUTO_TEST_CASE(a_hello_that_is_told_conflict_leaves_what_was_sent_unknown) {
    World world{3, {}, 4, 64};
    world.begin();
    world.push_many(4);
    world.push("waits");
    world.step(Disconnected{"gone"});
    world.step(Connected{});
    world.reject(0, RejectCode::conflict);
    BOOST_TEST(is_unknown(world, 1));
    BOOST_TEST(is_unknown(world, 4));
    BOOST_TEST(is_refused(world, 5));
    BOOST_TEST(world.ended.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_welcome_beyond_what_was_sent_is_a_conflict) {
    World world;
    world.begin();
    world.push("a");
    world.step(Disconnected{"gone"});
    world.meet(2);
    BOOST_TEST(is_unknown(world, 1));
}

BOOST_AUTO_TEST_CASE(a_welcome_below_what_was_acked_is_not_believed) {
    World world;
    world.begin();
    world.push("a");
    world.ack(1);
    world.step(Disconnected{"gone"});
    world.meet(0);
    BOOST_TEST(world.opened.size() == 3U);
    world.meet(1);
    world.push("b");
    BOOST_TEST(world.pushes.back().first.value == 2U);
}

BOOST_AUTO_TEST_CASE(one_refused_message_does_not_take_the_others_with_it) {
    World world;
    world.begin();
    world.push_many(8);
    world.forget_sent();
    world.reject(6, RejectCode::too_large);  // the second of its batch
    BOOST_TEST(is_refused(world, 6));
    BOOST_TEST(world.replaced == 1);
    // 5 goes again. 6 and 7 are others' numbers in every copy of the outbox, so m7 and m8 wait for a new instance.
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 1U);
    BOOST_TEST((world.pushes[0].payloads == std::vector<std::string>{"m5"}));
    BOOST_TEST(!world.session.wants_step());
    world.ack(5);
    world.step(Connected{});
    BOOST_TEST((world.hellos.back() == HelloRequest{"tea", {8}, {0}}));
    world.welcome(5);
    BOOST_TEST(world.pushes.back().first.value == 6U);
    BOOST_TEST((world.pushes.back().payloads == std::vector<std::string>{"m7", "m8"}));
    world.ack(7);
    BOOST_TEST(world.outcomes.size() == 8U);
    BOOST_TEST(is_durable(world, 8));
}

BOOST_AUTO_TEST_CASE(the_later_of_two_refused_messages_is_judged_under_its_new_number) {
    World world;
    world.begin();
    world.push_many(12);
    world.forget_sent();
    world.reject(2, RejectCode::too_large);
    world.reject(10, RejectCode::too_large);  // which has no number any more
    BOOST_TEST(world.outcomes.size() == 1U);
    world.ack(1);
    world.meet(1);
    BOOST_TEST(world.outcomes.size() == 2U);
    world.reject(9, RejectCode::too_large);
    BOOST_TEST(is_refused(world, 10));
    BOOST_TEST(world.outcomes.size() == 3U);
}

BOOST_AUTO_TEST_CASE(messages_from_before_the_welcome_get_no_number_if_the_node_would_refuse_them) {
    World world;
    for (const auto* payload : {"a", "12345", "1234", "c", "54321", "d"}) world.push(payload);
    world.tick();
    world.step(Connected{});
    world.welcome(0, {.message_bytes = 4});
    world.ack(3);
    std::vector<std::string> sent;
    for (const auto& push : world.pushes) sent.insert(sent.end(), push.payloads.begin(), push.payloads.end());
    BOOST_TEST((sent == std::vector<std::string>{"a", "1234", "c", "d"}));
    BOOST_TEST(is_refused(world, 2));
    BOOST_TEST(is_refused(world, 5));
}

BOOST_AUTO_TEST_CASE(an_ack_that_names_no_sequences_does_not_cover_a_refused_message_between_its_own) {
    World world;
    for (const auto* payload : {"a", "12345", "b", "c"}) world.push(payload);
    world.tick();
    world.step(Connected{});
    world.welcome(0, {.message_bytes = 4});
    world.reply(Ack{"tea", {3}, {103}, {9}});
    for (const std::uint64_t ordinal : {1U, 3U, 4U}) BOOST_TEST(is_durable(world, ordinal));
    BOOST_TEST(is_refused(world, 2));
    BOOST_TEST(world.runs == 4U);
}

BOOST_AUTO_TEST_CASE(a_batch_refused_as_a_whole_is_halved_until_the_bad_one_is_found) {
    World world;
    world.begin();
    world.push_many(4);
    for (int turn = 0; turn < 10 && world.outcomes.empty(); ++turn) {
        // The node refuses whatever batch m3 is in, naming the batch alone; batches behind it it drops.
        for (const auto& push : world.pushes) {
            if (std::find(push.payloads.begin(), push.payloads.end(), "m3") == push.payloads.end()) continue;
            const auto first = push.first.value;
            world.forget_sent();
            world.reject(first, RejectCode::malformed);
            break;
        }
    }
    BOOST_TEST(is_refused(world, 3));
    BOOST_TEST(world.outcomes.size() == 1U);
    world.ack(2);
    world.meet(2);
    world.ack(3);
    BOOST_TEST(is_durable(world, 1));
    BOOST_TEST(is_durable(world, 2));
    BOOST_TEST(is_durable(world, 4));
}

BOOST_AUTO_TEST_CASE(what_a_node_would_cut_the_connection_for_is_not_sent) {
    World world;
    for (const auto& text : {std::string{"a"}, std::string(9000, 'x'), std::string{"b"}})
        BOOST_REQUIRE(push(world.session, 1, text));
    world.tick();
    world.step(Connected{});
    world.welcome(0, {.message_bytes = 1000, .batch_bytes = 2000});
    BOOST_TEST(is_refused(world, 2));
    std::vector<std::string> sent;
    for (const auto& push : world.pushes) {
        BOOST_TEST(push.first.value == sent.size() + 1);
        sent.insert(sent.end(), push.payloads.begin(), push.payloads.end());
    }
    BOOST_TEST((sent == std::vector<std::string>{"a", "b"}));
    world.ack(2);
    BOOST_TEST(is_durable(world, 3));
}

BOOST_AUTO_TEST_CASE(what_only_another_node_could_take_goes_on_to_it_under_its_number) {
    World world;
    world.begin();
    world.push(std::string(9000, 'x'));
    world.step(Disconnected{"gone"});
    world.step(Connected{});
    world.welcome(0, {.message_bytes = 1000, .batch_bytes = 2000});
    BOOST_TEST(world.pushes.size() == 1U);
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1, 2}));
    BOOST_TEST(world.outcomes.empty());
    world.meet(0);
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 2U);
    BOOST_TEST(world.pushes.back().first.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_number_that_another_node_may_have_is_never_given_to_another_message) {
    World world;
    world.begin();
    world.push("a");
    world.step(Disconnected{"gone"});
    world.meet(0);
    world.reject(1, RejectCode::malformed);
    BOOST_TEST(world.outcomes.empty());
    for (int turn = 0; turn < 40 && world.ended.empty(); ++turn) {
        world.tick(1s);
        world.step(Connected{});
        world.welcome(0);
        world.reject(1, RejectCode::malformed);
    }
    BOOST_TEST(is_unknown(world, 1));
}

BOOST_AUTO_TEST_CASE(only_refusals_count_against_a_message_that_another_node_may_have) {
    World world;
    world.begin();
    world.push("a");
    for (int failures = 0; failures < 10; ++failures) {
        world.step(Disconnected{"gone"});
        world.tick(400ms);
    }
    for (int refusals = 0; refusals < 7; ++refusals) {
        BOOST_REQUIRE(world.ended.empty());
        world.meet(0);
        world.reject(1, RejectCode::too_large);
        world.tick(400ms);
    }
    BOOST_TEST(is_unknown(world, 1));
}

BOOST_AUTO_TEST_CASE(a_restart_settles_what_was_kept_before_it_sends_anything_new_under_an_instance_of_its_own) {
    const KeptOutbox kept{
        .messages = {{1, "m5"}, {2, "m6"}, {3, "never sent"}}, .sent = 2, .instance = {5}, .birth = {3}, .acked = {4}};
    World world{3, kept};
    BOOST_TEST(world.session.last_ordinal().value == 3U);
    world.tick();
    world.step(Connected{});
    BOOST_TEST((world.hellos.at(0) == HelloRequest{"tea", {5}, {6}, {3}}));
    world.push("new");
    world.welcome(4);
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 1U);
    BOOST_TEST(world.pushes[0].first.value == 5U);
    BOOST_TEST((world.pushes[0].payloads == std::vector<std::string>{"m5", "m6"}));
    BOOST_TEST(!world.session.wants_step());
    world.ack(6);
    BOOST_TEST(is_durable(world, 2));
    world.step(Connected{});
    BOOST_TEST((world.hellos.back() == HelloRequest{"tea", {7}, {0}}));
    world.birth = {8};
    world.welcome(6);
    BOOST_TEST((world.pushes.back().payloads == std::vector<std::string>{"never sent", "new"}));
    world.ack(8);
    BOOST_TEST(is_durable(world, 4));
}

BOOST_AUTO_TEST_CASE(a_restart_with_nothing_unsettled_begins_with_an_instance_of_its_own) {
    World world{3, {.messages = {{1, "never sent"}}, .sent = 0, .instance = {5}, .birth = {3}, .acked = {4}}};
    world.begin(4);
    BOOST_TEST((world.hellos.at(0) == HelloRequest{"tea", {7}, {0}}));
    BOOST_TEST(world.pushes.at(0).first.value == 5U);
}

// The original went on after the copy was made: its session stands at 9.
BOOST_AUTO_TEST_CASE(an_old_copy_of_an_outbox_is_acked_what_its_original_wrote) {
    World world{3, {.messages = {{1, "m5"}, {2, "m6"}}, .sent = 2, .instance = {5}, .birth = {3}, .acked = {4}}};
    world.begin(9);
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 1U);
    BOOST_TEST(world.pushes[0].first.value == 6U);
    world.ack(9);
    BOOST_TEST(is_durable(world, 1));
    BOOST_TEST(is_durable(world, 2));
}

BOOST_AUTO_TEST_CASE(a_restart_into_a_session_that_is_over_tells_what_was_sent_as_unknown_and_goes_on) {
    for (const auto code : {RejectCode::session_retired, RejectCode::conflict}) {
        auto options = World::options(1, 4, 64);
        options.outbox_file = "outbox";
        World world{options, {.messages = {{1, "sent"}, {2, "not sent"}}, .sent = 1, .instance = {5}, .birth = {3}}};
        world.tick();
        world.step(Connected{});
        world.reject(0, code);
        BOOST_REQUIRE(is_unknown(world, 1));
        const auto& unknown = std::get<Unknown>(world.outcomes.at(1));
        BOOST_TEST(unknown.why.find("copied or restored") != std::string::npos);
        BOOST_TEST(!unknown.kept);
        BOOST_REQUIRE_EQUAL(world.aside.size(), 1U);
        BOOST_TEST((world.aside[0].payloads == std::vector<std::string>{"sent"}));
        BOOST_TEST((world.forgotten == std::vector<ClientSequence>{{1}}));
        BOOST_TEST(world.ended.empty());
        world.meet(7);
        BOOST_TEST(world.pushes.back().first.value == 8U);
        world.ack(8);
        BOOST_TEST(is_durable(world, 2));
    }
}

BOOST_AUTO_TEST_CASE(with_an_outbox_all_that_is_left_at_the_end_is_kept) {
    auto options = World::options(1, 4, 64);
    options.outbox_file = "outbox";
    World world{options};
    world.begin();
    world.push("sent");
    world.push("not sent");
    Actions actions;
    world.session.give_up(actions);
    for (const auto& action : actions) {
        BOOST_TEST(!std::holds_alternative<SetAside>(action));
        BOOST_TEST(!std::holds_alternative<ForgetKept>(action));
        if (const auto* settled = std::get_if<Settled>(&action)) {
            BOOST_TEST((settled->outcome == Outcome{Unknown{"gave up: no ack came in time", true}}));
        }
    }
}

BOOST_AUTO_TEST_CASE(an_idle_client_begins_anew_each_time_its_session_was_retired) {
    World world{1};
    world.begin();
    std::uint64_t ordinal = 0;
    for (std::uint64_t turn = 1; turn <= 3; ++turn) {
        world.push("first");
        world.ack(1);
        world.push("into a retired session");
        world.reject(2, RejectCode::session_retired);
        world.step(Connected{});
        BOOST_TEST((world.hellos.back() == HelloRequest{"tea", {6 + 2 * turn}, {0}}));
        world.birth = {10 + turn};
        world.welcome(0);
        BOOST_TEST(world.pushes.back().first.value == 1U);
        world.ack(1);
        ordinal += 2;
        BOOST_TEST(is_durable(world, ordinal));
        // Also where the hello is told.
        world.step(Disconnected{"lost"});
        world.tick(5s);
        world.step(Connected{});
        world.reject(0, RejectCode::session_retired);
        world.meet(0);
    }
    BOOST_TEST(world.ended.empty());
}

BOOST_AUTO_TEST_CASE(a_refused_message_costs_the_outbox_none_of_the_others) {
    World world;
    world.begin();
    world.push_many(12);
    world.forget_sent();
    world.reject(5, RejectCode::gap);  // the next answer is awaited when the refusal comes
    world.reject(2, RejectCode::too_large);
    BOOST_TEST(is_refused(world, 2));
    BOOST_TEST(world.replaced == 1);
    const auto kept = world.session.outbox();
    std::vector<std::string> payloads;
    for (const auto& message : kept.messages) payloads.push_back(message.payload);
    BOOST_TEST(
        payloads == (std::vector<std::string>{"m1", "m3", "m4", "m5", "m6", "m7", "m8", "m9", "m10", "m11", "m12"}),
        boost::test_tools::per_element());
    BOOST_TEST(kept.sent == 1U);
    world.welcome(0);
    world.ack(1);
    world.meet(1);
    world.ack(11);
    BOOST_TEST(is_durable(world, 1));
    BOOST_TEST(is_durable(world, 12));
}

BOOST_AUTO_TEST_SUITE_END()
