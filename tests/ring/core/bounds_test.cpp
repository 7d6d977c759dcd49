// A node's memory use stays bounded, no matter how many clients connect or misbehave. Evicted clients are notified.
#include <algorithm>

#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(bounds)

namespace {

constexpr std::size_t few_sessions = 3;

/// Few sessions, idle after a second.
NodeConfig crowded() {
    auto config = three_node_config();
    config.sessions = few_sessions;
    config.session_idle_us = 1'000'000;
    return config;
}

struct Crowd : ClientsFixture {
    Crowd() : ClientsFixture{crowded()} {
        for (const char* id : {"a", "b", "c"}) {
            open_session(id, id, 7);
            tick(std::chrono::milliseconds{100});
        }
    }
    void let_idle() { tick(std::chrono::seconds{2}); }
};

Blob ephemeral_hello(const std::string& id) { return Blob::of(encode(HelloRequest{id, {7}, {}, {}, {}, true})); }

/// A full table: a resumable session that could be evicted by now, and two ephemeral ones that were just used.
struct EphemeralCrowd : ClientsFixture {
    EphemeralCrowd() : ClientsFixture{crowded()} {
        open_session("follower", "follower", 7);
        tick(std::chrono::hours{1});
        BOOST_REQUIRE(admits("a") && admits("b"));
    }
    bool admits(const std::string& id) {
        arrive(id, ephemeral_hello(id));
        run();
        return take_replies_of<Welcome>().size() == 1;
    }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_full_table_evicts_the_idlest_ephemeral_session_but_no_busy_one, EphemeralCrowd) {
    BOOST_TEST(!admits("c"));
    arrive("a", push("a", 7, 1, {"x"}));
    run();
    tick(std::chrono::seconds{2});
    BOOST_TEST(admits("c"));
    BOOST_TEST((session_epoch("a") != 0U && session_epoch("b") == 0U));
    BOOST_TEST(admits("d"));
    BOOST_TEST((session_epoch("follower") != 0U && session_epoch("a") == 0U));
}

BOOST_AUTO_TEST_CASE(abandoned_sessions_are_evicted_before_a_live_logger_and_a_quiet_follower) {
    auto config = three_node_config();
    config.sessions = 5;
    ClientsFixture ring{config};
    const auto admit = [&](const std::string& id) {
        ring.arrive(id, ephemeral_hello(id));
        ring.run();
        BOOST_REQUIRE(ring.take_replies_of<Welcome>().size() == 1U);
    };
    ring.open_session("dead", "dead", 7);
    ring.tick(std::chrono::days{30});
    for (const char* id : {"follower", "other"}) ring.open_session(id, id, 7);
    ring.tick(std::chrono::days{3});
    admit("finished");
    ring.tick(std::chrono::hours{2});
    admit("logger");
    for (const std::string victim : {"finished", "dead", "logger", "after-finished"}) {
        ring.tick(std::chrono::seconds{3});
        BOOST_TEST(ring.context.early_eviction_at.has_value() == (victim == "after-finished"));
        BOOST_TEST(ring.session_epoch(victim) != 0U, victim);
        admit("after-" + victim);
        BOOST_TEST(ring.session_epoch(victim) == 0U, victim);
    }
    BOOST_TEST(ring.session_epoch("follower") != 0U);
}

BOOST_FIXTURE_TEST_CASE(time_spent_in_an_outage_does_not_count_as_session_idle_time, EphemeralCrowd) {
    tick(std::chrono::hours{48});
    context.view_began_at = context.now.steady;
    context.before_view_us = context.tip.wall_us;
    tick(std::chrono::seconds{5});
    BOOST_TEST(!admits("c"));
    tick(std::chrono::seconds{1});
    BOOST_TEST(admits("c"));
}

BOOST_FIXTURE_TEST_CASE(an_ephemeral_session_becomes_resumable_if_a_resumable_client_takes_it_over, EphemeralCrowd) {
    open_session("a", "a", 8);
    BOOST_TEST(!context.sessions.find("a")->is_ephemeral);
    BOOST_TEST(context.sessions.ephemeral().size() == 1U);
}

// The runs take three and a half days, and none of them says bye. The test `ring.core.unit.million_sessions` enables this.
BOOST_AUTO_TEST_CASE(a_million_short_sessions_are_served_while_another_client_stays_idle,
                     *boost::unit_test::disabled()) {
    ClientsFixture fixture{three_node_config()};
    fixture.open_session("follower", "follower", 7);
    for (int run = 0; run < 1'000'000;) {
        std::vector<std::pair<std::uint64_t, Blob>> hellos, pushes;
        for (const int end = run + 1000; run < end; ++run) {
            const auto id = std::to_string(run);
            hellos.push_back({0, ephemeral_hello(id)});
            pushes.push_back({fixture.context.tip.round.value + 1, push(id, 7, 1, {"x"})});
        }
        fixture.decide({bid_of(1, hellos)});
        fixture.decide({bid_of(1, pushes)});
        fixture.output.clear();
        fixture.tick(std::chrono::minutes{5});
    }
    BOOST_TEST(fixture.context.sessions.size() == 100'000U);
    fixture.arrive("follower", push("follower", 7, 1, {"still here"}));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Ack>().sequence.value == 1'000'001U);
}

BOOST_FIXTURE_TEST_CASE(a_client_is_told_when_its_session_has_been_evicted, Crowd) {
    let_idle();
    open_session("d", "d", 7);  // the idlest, "a", gave up its slot
    BOOST_TEST(session_epoch("a") == 0U);
    BOOST_TEST(context.sessions.size() == few_sessions);
    arrive("a", push("a", 7, 1, {"too late"}));
    BOOST_TEST((only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(!clients.has_work());
    run();
    BOOST_TEST(has_no_replies());
    arrive("a", push("a", 7, 2, {"behind it"}));
    BOOST_TEST(has_no_replies());
    arrive("a", push("a", 7, 1, {"too late"}));
    BOOST_TEST((only_reply<Reject>().code == RejectCode::session_retired));
    arrive("a", hello("a", 7, 1));
    run();
    BOOST_TEST((only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(output.empty());
}

BOOST_FIXTURE_TEST_CASE(a_queued_batch_is_rejected_if_its_session_is_evicted, Crowd) {
    let_idle();
    arrive("a", push("a", 7, 1, {"taken and lost"}));
    BOOST_TEST(has_no_replies());
    // Another node's client takes the slot before this node's bid comes into a round.
    decide({bid_of(1, {{0, hello("d", 9)}})});
    BOOST_TEST(session_epoch("a") == 0U);
    run();
    BOOST_TEST((only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(output.empty());
}

BOOST_FIXTURE_TEST_CASE(a_full_table_with_no_idle_session_rejects_hellos_until_a_session_ends, Crowd) {
    arrive("d", hello("d", 7));
    run();
    BOOST_TEST((only_reply<Reject>().code == RejectCode::too_many_sessions));
    BOOST_TEST(session_epoch("d") == 0U);
    arrive("d", push("d", 7, 1, {"not welcomed"}));
    BOOST_TEST((only_reply<Reject>().code == RejectCode::hello_first));
    arrive("b", bye("b", 7));
    run();
    BOOST_TEST(take_replies_of<ByeReply>().size() == 1U);
    open_session("d", "d", 7);
    BOOST_TEST(context.sessions.size() == few_sessions);
}

BOOST_FIXTURE_TEST_CASE(an_evicted_clients_old_batches_are_not_written_in_its_new_session, Crowd) {
    arrive("a", push("a", 7, 1, {"first life"}));
    run();
    BOOST_TEST(take_replies_of<Ack>().size() == 1U);
    let_idle();
    for (const char* id : {"d", "e", "f"}) open_session(id, id, 7);
    BOOST_TEST(session_epoch("a") == 0U);
    let_idle();
    open_session("a", "a", 8);
    arrive("a", push("a", 8, 1, {"second life"}));
    run();
    BOOST_TEST(only_reply<Ack>().last.value == 1U);
    arrive("a", push("a", 7, 2, {"from the grave"}));
    const auto replies = take_replies();
    BOOST_REQUIRE(!replies.empty());
    BOOST_TEST((std::get<Reject>(replies.back().reply).code == RejectCode::conflict));
    BOOST_TEST(output.find("grave") == std::string::npos);
}

// Half of them say bye, the others vanish; each pushes once.
BOOST_AUTO_TEST_CASE(memory_stays_bounded_with_ten_times_more_client_ids_than_sessions) {
    constexpr std::size_t ids = 20'000;
    constexpr std::size_t at_once = 500;
    auto config = three_node_config();
    config.clients = 1200;
    config.sessions = 2000;
    config.session_idle_us = 1'000'000;
    ClientsFixture fixture{config};
    std::size_t most_known = 0;
    std::size_t most_sessions = 0;
    std::size_t welcomed = 0;
    std::size_t acked = 0;
    std::size_t bye_replies = 0;
    const auto turn = [&] {
        fixture.run();
        for (const auto& said : fixture.take_replies()) {
            welcomed += std::holds_alternative<Welcome>(said.reply) ? 1 : 0;
            acked += std::holds_alternative<Ack>(said.reply) ? 1 : 0;
            bye_replies += std::holds_alternative<ByeReply>(said.reply) ? 1 : 0;
        }
        fixture.context.actions.clear();
        fixture.actions_read = 0;
        fixture.output.clear();
        most_known = std::max(most_known, fixture.clients.known());
        most_sessions = std::max(most_sessions, fixture.context.sessions.size());
    };
    for (std::size_t first = 0; first < ids; first += at_once) {
        const auto each = [&](auto&& send_request) {
            for (std::size_t id = first; id < first + at_once; ++id) send_request(std::to_string(id), id);
            turn();
        };
        const auto send = [&](const std::string& id, const Blob& frame) {
            fixture.clients.arrived({ClientsFixture::connection_of(id), frame});
        };
        each([&](const std::string& id, std::size_t) { send(id, hello(id, 7)); });
        each([&](const std::string& id, std::size_t) { send(id, push(id, 7, 1, {"x"})); });
        each([&](const std::string& id, std::size_t number) {
            if (number % 2 == 0) send(id, bye(id, 7));
        });
        fixture.tick(std::chrono::seconds{1});
    }
    BOOST_TEST(welcomed == ids);
    BOOST_TEST(acked == ids);
    BOOST_TEST(bye_replies == ids / 2);
    BOOST_TEST(most_known <= config.clients);
    BOOST_TEST(most_sessions <= config.sessions);
    BOOST_TEST(most_sessions > config.sessions / 2);  // the limit was in the way of somebody
    BOOST_TEST(fixture.clients.pending_bytes() == 0U);
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_CASE(memory_stays_bounded_however_often_one_client_restarts) {
    auto config = three_node_config();
    config.clients = 50;
    ClientsFixture fixture{config};
    for (std::uint64_t instance = 1; instance <= 5000; ++instance) {
        fixture.arrive("c" + std::to_string(instance), hello("id", instance));
        if (instance % 10 == 0) fixture.run();
        BOOST_REQUIRE(fixture.clients.known() <= config.clients);
    }
    fixture.run();
    BOOST_TEST(fixture.context.sessions.size() == 1U);
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_CASE(a_client_that_ignores_busy_replies_cannot_exceed_its_window) {
    auto config = three_node_config();
    config.client_limits = {.message_bytes = 1000, .batch_bytes = 4000, .window_bytes = 8000};
    ClientsFixture fixture{config};
    fixture.open_session("c", "greedy", 7);
    for (std::uint64_t message = 1; message <= 10'000; ++message) {
        fixture.clients.arrived(
            {ClientsFixture::connection_of("c"), push("greedy", 7, message, {std::string(900, 'x')})});
    }
    BOOST_TEST(fixture.clients.pending_bytes() < 10'000U);
    BOOST_TEST(fixture.take_replies_of<Busy>().size() == 1U);
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<Ack>().size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
