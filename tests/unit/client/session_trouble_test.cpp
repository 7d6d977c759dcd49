// What a session does when nodes are silent, gone, slow or busy.
#include "tests/unit/client/world.hpp"

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(session_trouble)

BOOST_AUTO_TEST_CASE(a_node_lost_in_the_middle_of_a_batch_is_followed_by_the_next) {
    World world;
    world.begin();
    world.push_many(8);
    world.forget_sent();
    world.step(Disconnected{"gone"});
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1}));
    world.step(Connected{});
    BOOST_TEST((world.hellos.at(0) == HelloRequest{"tea", {7}, {8}, world.birth}));
    world.welcome(6);
    // The last written one alone, for its ack; then what is not written, from the middle of the batch on.
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 2U);
    BOOST_TEST(world.pushes[0].first.value == 6U);
    BOOST_TEST(world.pushes[0].payloads == std::vector<std::string>{"m6"});
    BOOST_TEST(world.pushes[1].first.value == 7U);
    BOOST_TEST((world.pushes[1].payloads == std::vector<std::string>{"m7", "m8"}));
    BOOST_TEST(world.outcomes.empty());  // a welcome is no ack
    world.ack(6);
    BOOST_TEST(world.outcomes.size() == 6U);
    world.ack(8);
    BOOST_TEST(world.outcomes.size() == 8U);
    BOOST_TEST((world.noted == std::vector<ClientSequence>{{4}, {8}}));  // of resends the outbox knows
}

BOOST_AUTO_TEST_CASE(a_silent_node_is_left_after_the_answer_timeout) {
    World world;
    world.begin();
    world.push("a");
    world.tick(1999ms);
    BOOST_TEST(world.opened.size() == 1U);
    world.tick(1ms);
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1}));
}

BOOST_AUTO_TEST_CASE(a_connection_that_does_not_come_is_left_sooner) {
    World world;
    world.tick();
    world.tick(500ms);
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1}));
}

BOOST_AUTO_TEST_CASE(a_client_that_was_told_one_address_goes_to_the_nodes_that_its_node_names) {
    World world{1};
    world.living = {"0", "1", "2"};
    world.begin();
    world.living = {"2", "3"};
    world.step(Disconnected{"gone"});
    world.begin();
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1}));
    for (int time = 0; time < 4; ++time) {
        world.step(Disconnected{"gone"});
        world.tick(400ms);
    }
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1, 0, 2, 0, 3}));
}

BOOST_AUTO_TEST_CASE(news_of_other_nodes_come_at_any_time) {
    World world{1};
    world.begin();
    world.reply(NodesReply{world.ledger, {"0", "1"}});
    world.step(Disconnected{"gone"});
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1}));
}

BOOST_AUTO_TEST_CASE(a_learned_address_that_leads_to_another_ring_is_left) {
    World world{1};
    world.living = {"1"};
    world.begin();
    world.step(Disconnected{"gone"});
    world.step(Connected{});
    world.ledger = LedgerId{UINT64_MAX};
    world.welcome(0);
    world.tick(400ms);
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1, 0}));
    world.ledger = LedgerId{5};
    world.begin();
    BOOST_TEST((world.session.state() == LinkState::pushing));
}

BOOST_AUTO_TEST_CASE(when_all_nodes_fail_it_pauses_before_it_tries_again) {
    World world;
    world.tick();
    world.step(Disconnected{"refused"});
    world.step(Disconnected{"refused"});
    BOOST_TEST(world.opened.size() == 3U);
    world.step(Disconnected{"refused"});
    BOOST_TEST(world.opened.size() == 3U);
    BOOST_TEST((world.session.next_wakeup() == world.now + 100ms));
    world.tick(100ms);
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1, 2, 0}));
    BOOST_TEST(world.session.trouble() == "refused");
}

BOOST_AUTO_TEST_CASE(no_ring_and_similar_refusals_send_the_client_to_the_next_node) {
    for (const auto code :
         {RejectCode::no_ring, RejectCode::shutting_down, RejectCode::disk_full, RejectCode::too_many_sessions}) {
        World world;
        world.begin();
        world.push("a");
        world.reject(1, code);
        BOOST_TEST(world.opened.size() == 2U);
        world.meet(0);
        BOOST_TEST(world.pushes.back().first.value == 1U);
        world.ack(1);
        BOOST_TEST(is_durable(world, 1));
    }
}

BOOST_AUTO_TEST_CASE(busy_is_waited_for_and_resent_from_there) {
    World world;
    world.begin();
    world.push_many(8);
    world.forget_sent();
    world.busy(5, 30);
    world.ack(4);
    world.tick(29ms);
    BOOST_TEST(world.pushes.empty());
    BOOST_TEST((world.session.next_wakeup() == world.now + 1ms));
    world.tick(1ms);
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 1U);
    BOOST_TEST(world.pushes[0].first.value == 5U);
    BOOST_TEST(world.opened.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_node_that_is_busy_for_ever_is_left) {
    World world;
    world.begin();
    world.push("a");
    for (int turn = 0; turn < 20 && world.opened.size() == 1; ++turn) {
        world.busy(1, 1000);
        world.tick(1000ms);
    }
    BOOST_TEST(world.opened.size() == 2U);
}

BOOST_AUTO_TEST_CASE(gap_and_hello_first_are_answered_by_hello) {
    for (const auto code : {RejectCode::gap, RejectCode::hello_first}) {
        World world;
        world.begin();
        world.push_many(8);
        world.forget_sent();
        world.reject(5, code);
        BOOST_REQUIRE_EQUAL(world.hellos.size(), 1U);
        BOOST_TEST(world.hellos[0].sent.value == 8U);
        world.welcome(0);
        BOOST_REQUIRE_EQUAL(world.pushes.size(), 2U);
        BOOST_TEST(world.pushes[0].first.value == 1U);
        BOOST_TEST(world.opened.size() == 1U);
    }
}

BOOST_AUTO_TEST_CASE(a_hello_that_is_refused_with_hello_first_is_said_again_at_once) {
    World world;
    world.tick();
    world.step(Connected{});
    for (std::size_t turn = 2; turn <= 3; ++turn) {
        world.reject(0, RejectCode::hello_first);
        BOOST_TEST(world.hellos.size() == turn);
    }
    BOOST_TEST(world.opened.size() == 1U);
    world.reject(0, RejectCode::hello_first);  // without end: another node
    BOOST_TEST(world.opened.size() == 2U);
}

BOOST_AUTO_TEST_CASE(what_is_refused_of_a_batch_before_the_hello_is_no_answer_to_the_hello) {
    World world;
    world.begin();
    world.push_many(8);
    world.reject(5, RejectCode::gap);
    world.forget_sent();
    world.reject(7, RejectCode::hello_first);
    BOOST_TEST(world.hellos.empty());
    world.welcome(0);
    BOOST_TEST(!world.pushes.empty());
}

BOOST_AUTO_TEST_CASE(gaps_without_end_lead_to_another_node) {
    World world;
    world.begin();
    world.push("a");
    for (int turn = 0; turn < 5 && world.opened.size() == 1; ++turn) {
        world.reject(1, RejectCode::gap);
        if (world.opened.size() == 1) world.welcome(0);
    }
    BOOST_TEST(world.opened.size() == 2U);
}

BOOST_AUTO_TEST_CASE(giving_up_tells_sent_from_unsent) {
    World world;
    world.begin();
    world.push("sent");
    BOOST_REQUIRE(push(world.session, 1, "not sent"));
    Actions actions;
    world.session.abandon("closed", actions);
    std::vector<std::size_t> kinds;
    for (const auto& action : actions) {
        if (const auto* settled = std::get_if<Settled>(&action)) kinds.push_back(settled->outcome.index());
    }
    BOOST_TEST((kinds == std::vector<std::size_t>{2, 1}));
}

BOOST_AUTO_TEST_CASE(a_client_that_gives_up_reports_what_a_node_said_last_and_not_that_others_are_gone) {
    World world;
    world.tick();
    world.step(Connected{});
    BOOST_REQUIRE(push(world.session, 1, "m"));
    world.reject(0, RejectCode::too_many_sessions);
    world.step(Disconnected{"refused"});
    world.step(Disconnected{"refused"});
    BOOST_TEST(world.session.trouble() == "too_many_sessions: why");
    Actions actions;
    Session{world.session}.give_up(actions);
    const auto* settled = std::get_if<Settled>(&actions.at(1));
    BOOST_REQUIRE(settled);
    BOOST_TEST((settled->outcome == Outcome{Refused{"too_many_sessions", "why"}}));
    // Until that node is gone, too.
    world.tick(100ms);
    world.step(Disconnected{"refused"});
    BOOST_TEST(world.session.trouble() == "refused");
    world.session.give_up(actions);
    settled = std::get_if<Settled>(&actions.at(actions.size() - 2));
    BOOST_REQUIRE(settled);
    BOOST_TEST((settled->outcome == Outcome{Refused{"closed", "gave up: refused"}}));
}

BOOST_AUTO_TEST_CASE(a_name_that_is_still_looked_up_is_left_for_the_next_node_and_named) {
    World world;
    world.tick();
    world.step(LookingUp{"slow.example"});
    world.tick(500ms);
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1}));
    BOOST_TEST(world.session.trouble() == "the name 'slow.example' was not resolved in time");
    world.step(LookingUp{"quick.example"});
    world.tick(400ms);
    world.step(LookedUp{});  // the connection has a time of its own
    world.tick(400ms);
    BOOST_TEST(world.opened.size() == 2U);
    world.tick(100ms);
    BOOST_TEST(world.session.trouble() == "no connection in time");
}

BOOST_AUTO_TEST_CASE(only_a_large_frame_that_fails_repeatedly_gets_more_time) {
    World world;
    world.begin();
    const auto fails_after = [&](Duration time, std::uint64_t written) {
        BOOST_REQUIRE((world.session.next_wakeup() == world.now + time));
        world.tick(time);
        world.tick(400ms);
        world.meet(written);
    };
    world.push(std::string(900'000, 'x'));
    for (const auto time : {2s, 2s, 4s, 8s, 16s, 32s, 64s, 64s}) fails_after(time, 0);
    world.tick(40s);
    world.ack(1);
    world.push("small");
    for (const auto time : {64s, 2s, 2s, 2s}) fails_after(time, 1);
}

BOOST_AUTO_TEST_CASE(a_link_that_proves_fast_gets_the_usual_times_again) {
    for (const bool was_slow : {false, true}) {
        World world;
        world.begin();
        world.push("small");
        world.push(std::string(900'000, 'x'));
        world.ack(1);
        world.push_many(4);
        for (int lost = 0; lost < 2; ++lost) {
            world.step(Disconnected{"dropped"});
            world.meet(1);
        }
        world.ack(2);  // a part of what is under way proves nothing
        std::uint64_t last = 6;
        if (was_slow) {
            world.tick(300ms);
            world.ack(last++);
            world.push("quick, but too soon");
            world.ack(last++);
            world.tick(16s);
            BOOST_REQUIRE(push(world.session, 1, "quick"));
            BOOST_TEST(!world.session.sends_alone());
            world.tick();
        }
        BOOST_TEST(world.opened.size() == 3U);
        world.ack(last);
        BOOST_REQUIRE((world.opened == std::vector<std::size_t>{0, 1, 2, 2}));
        world.meet(last);
        world.push("more");
        BOOST_TEST((world.session.next_wakeup() == world.now + 2s));
    }
}

BOOST_AUTO_TEST_CASE(heartbeats_that_wait_for_a_large_frame_get_more_time_too) {
    World world{4};
    world.push(std::string(900'000, 'x'));
    for (const auto time : {250ms, 500ms, 1000ms}) {
        world.meet(0);
        Actions actions;
        world.session.step(Disconnected{"dropped"}, world.now, actions);
        BOOST_TEST((std::get<OpenLink>(actions.back()).heartbeat_timeout == time));
    }
}

BOOST_AUTO_TEST_SUITE_END()
