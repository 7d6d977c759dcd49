// Tests a node whose ledger is on a remote server, so that other events can occur while the node waits for a reply.
#include "ring/core/node.hpp"
#include "tests/ring/core/fixtures/ring_checks.hpp"

namespace anel::testing {
namespace {

/// Three nodes. Each has a client that has written its first message, "c0" to "c2".
struct RemoteRing {
    RemoteRing() {
        ring.boot_all();
        ring.run(std::chrono::seconds{2});
        check_service(ring, "c");
    }
    static NodeConfig config() {
        auto remote = fast_config();
        remote.remote_ledger = true;
        return remote;
    }
    /// The client of this node pushes its next message.
    void push_at(std::uint64_t id) {
        ring.send_request(id, "c", push("c" + std::to_string(id), 7, ++pushed.at(id), {"x"}));
    }
    [[nodiscard]] bool all_acked_at(std::uint64_t id) {
        return ring.replies_at<Ack>(id, "c").back().last.value == pushed.at(id);
    }

    SmallRing ring{3, config()};
    std::array<std::uint64_t, 3> pushed{1, 1, 1};
};

/// A node that has found no other one, and has asked the ledger for an epoch.
struct LoneCandidate {
    LoneCandidate() {
        now.steady = *node.next_wakeup();
        static_cast<void>(step(Ticked{}));
        static_cast<void>(step(LivingNodes{{RemoteRing::config().self}, 0}));
        BOOST_REQUIRE(std::holds_alternative<AskGrant>(step(LinkBound{{1}, "a"}).back()));
    }
    [[nodiscard]] Actions step(const Input& input) { return node.step(input, now); }
    [[nodiscard]] Actions say_hello() { return step(ClientArrived{{"c", {}}, hello("tea", 7)}); }
    void grant() { static_cast<void>(step(Granted{{{1}, {1}}, {{}, {}, {{1}, {1}, {}, {}, 0}}})); }

    Moment now{Instant{std::chrono::seconds{100}}, 100'000'000};
    Node node{RemoteRing::config(), {7}, {}, std::mt19937_64{1}, now};
};

}  // namespace

BOOST_AUTO_TEST_SUITE(remote_ledger)

BOOST_AUTO_TEST_CASE(a_hello_is_answered_only_by_a_ledger_poll_that_starts_after_it) {
    ClientsFixture fixture;
    fixture.open_session("a", "tea", 7);
    fixture.open_session("b", "rum", 8);
    fixture.arrive("c", hello("tea", 7));
    BOOST_REQUIRE(fixture.clients.wants_segment_state());
    fixture.clients.segment_state_asked();
    BOOST_TEST(!fixture.clients.wants_segment_state());
    // "rum" may have written something at another node since the poll, and its next message would get the same number.
    fixture.arrive("d", hello("rum", 8));
    fixture.clients.segment_state_read(fixture.context.tip.round);
    BOOST_TEST(fixture.only_reply<Welcome>().client_id == "tea");
    BOOST_REQUIRE(fixture.clients.wants_segment_state());
    fixture.clients.segment_state_asked();
    fixture.clients.segment_state_read(fixture.context.tip.round);
    BOOST_TEST(fixture.only_reply<Welcome>().client_id == "rum");
    BOOST_TEST(!fixture.clients.wants_segment_state());
}

BOOST_AUTO_TEST_CASE(a_repeated_hello_also_waits_for_the_next_ledger_poll) {
    ClientsFixture fixture;
    fixture.open_session("a", "tea", 7);
    fixture.arrive("b", hello("tea", 7));
    fixture.clients.segment_state_asked();
    fixture.closed = ClientsFixture::connection_of("b");
    fixture.arrive("c", hello("tea", 7));
    fixture.clients.segment_state_read(fixture.context.tip.round);
    BOOST_TEST(fixture.has_no_replies());
    fixture.clients.segment_state_asked();
    fixture.clients.segment_state_read(fixture.context.tip.round);
    BOOST_TEST(fixture.only_reply<Welcome>().client_id == "tea");
}

/// For example, a server of the ledger died, and the others take seconds to elect a leader.
BOOST_FIXTURE_TEST_CASE(clients_get_an_error_while_the_ledger_is_unreachable, LoneCandidate) {
    for (const auto until = now.steady + RemoteRing::config().timing.no_ring_after; now.steady < until;) {
        now.steady = node.next_wakeup().value();
        static_cast<void>(step(Ticked{}));
    }
    BOOST_TEST((node.status().readiness == Readiness::no_ledger));
    const auto refused = say_hello();
    BOOST_TEST((std::get<Refusal>(std::get<ReplyClient>(refused.front()).reply).code == RejectCode::ledger_away));
    // It is back. The hello is taken, and judged by a round.
    grant();
    BOOST_TEST(say_hello().empty());
    BOOST_TEST(std::holds_alternative<DecideRound>(step(Ticked{}).at(0)));
    BOOST_TEST((node.status().readiness == Readiness::ready));
}

/// It reads the log before each attempt to join, and the log answers.
BOOST_AUTO_TEST_CASE(a_node_that_cannot_join_the_ring_rejects_its_clients_promptly) {
    SmallRing ring{3, RemoteRing::config()};
    ring.boot_all_but(2);
    ring.run(std::chrono::seconds{2});
    ring.should_drop = [](const Control& message) { return std::holds_alternative<Join>(message); };
    ring.boot(2);
    ring.send_request(2, "text", Blob::copy("hi"));
    ring.send_request(2, "program", hello("tea", 7));
    ring.run(ring.hosts[{2}].config.timing.no_ring_after);
    BOOST_REQUIRE_EQUAL(ring.running(), 2U);
    BOOST_TEST((ring.replies_at<TextError>(2, "text").at(0).code == RejectCode::no_ring));
    BOOST_TEST((ring.replies_at<Reject>(2, "program").at(0).code == RejectCode::no_ring));
}

/// Its machine is cut off from all others, but not from its clients.
BOOST_FIXTURE_TEST_CASE(a_fully_disconnected_node_rejects_its_clients_promptly, RemoteRing) {
    ring.unanswered.insert({2});
    ring.isolated = {{2}};
    ring.send_request(2, "appended", Blob::copy("hi"));  // node 2 holds the token
    ring.run(std::chrono::milliseconds{10});
    ring.send_request(2, "text", Blob::copy("hi"));
    ring.run(std::chrono::seconds{3});
    // The heartbeats have found that out.
    for (const auto& [link, peer] : std::map{ring.peers}) {
        if (peer.first == NodeId{2}) ring.disconnect(link);
    }
    ring.run(ring.hosts[{2}].config.timing.no_ring_after);
    BOOST_TEST((ring.replies_at<TextError>(2, "appended").at(0).code == RejectCode::unknown));
    BOOST_TEST((ring.replies_at<TextError>(2, "text").at(0).code == RejectCode::ledger_away));
}

BOOST_AUTO_TEST_CASE(a_new_hello_triggers_a_ledger_poll_even_while_the_node_catches_up) {
    ClientsFixture fixture;
    fixture.clients.segment_state_asked();
    fixture.clients.segment_state_read(Round{5});
    fixture.arrive("c", hello("tea", 7));
    BOOST_TEST(fixture.clients.wants_segment_state());
}

/// "tea" has a session, and has said hello again. The node has made an empty bid for that.
struct EmptyBid : ClientsFixture {
    EmptyBid() {
        open_session("a", "tea", 7);
        context.config.remote_ledger = true;
        arrive("b", hello("tea", 7));
        bid_nothing();
    }
    void bid_nothing() {
        BOOST_REQUIRE(clients.has_work() && !clients.wants_segment_state());
        BOOST_REQUIRE(clients.make_bid({.capacity = 1000, .token_is_empty = true}).value().entries.empty());
        BOOST_REQUIRE(clients.has_bid());
    }
};

BOOST_FIXTURE_TEST_CASE(a_decided_round_answers_earlier_hellos_without_a_ledger_poll, EmptyBid) {
    closed = connection_of("b");
    arrive("c", hello("tea", 7));
    clients.judge_by_round(true);
    BOOST_TEST(has_no_replies());
    bid_nothing();
    clients.judge_by_round(true);
    BOOST_TEST(only_reply<Welcome>().client_id == "tea");
}

BOOST_FIXTURE_TEST_CASE(a_hello_still_needs_a_ledger_poll_if_the_round_is_not_decided, EmptyBid) {
    clients.judge_by_round(false);
    BOOST_TEST(has_no_replies());
    BOOST_REQUIRE(clients.wants_segment_state() && !clients.has_work());
    clients.segment_state_asked();
    clients.segment_state_read(context.tip.round);
    BOOST_TEST(only_reply<Welcome>().client_id == "tea");
}

BOOST_FIXTURE_TEST_CASE(nodes_stay_ready_on_a_slow_ledger_but_not_on_one_that_hangs, RemoteRing) {
    ring.ledger_delay = std::chrono::seconds{4};
    for (int tenths = 0; tenths < 300; ++tenths) {
        if (tenths % 100 == 0) push_at(static_cast<std::uint64_t>(tenths / 100));
        ring.run(std::chrono::milliseconds{100});
        for (std::uint64_t id = 0; id < 3; ++id) BOOST_REQUIRE(is_ready(ring.status(id).readiness));
    }
    ring.ledger_delay = std::chrono::hours{1};
    push_at(0);
    ring.run(std::chrono::seconds{30});
    for (std::uint64_t id = 0; id < 3; ++id) BOOST_TEST(!is_ready(ring.status(id).readiness));
}

BOOST_FIXTURE_TEST_CASE(every_member_reports_a_slow_ledger_while_the_holder_waits_for_it, RemoteRing) {
    const auto epoch = ring.status(0).view->epoch;
    ring.ledger_delay = std::chrono::seconds{5};
    for (std::uint64_t id = 0; id < 3; ++id) push_at(id);
    ring.run(std::chrono::seconds{2});
    for (std::uint64_t id = 0; id < 3; ++id) BOOST_TEST((ring.status(id).readiness == Readiness::slow_ledger));
    ring.ledger_delay = {};
    ring.run(std::chrono::seconds{5});
    for (std::uint64_t id = 0; id < 3; ++id) {
        BOOST_TEST(all_acked_at(id));
        BOOST_TEST((ring.status(id).readiness == Readiness::ready));
        BOOST_TEST((ring.status(id).view->epoch == epoch));
    }
}

BOOST_FIXTURE_TEST_CASE(members_do_not_poll_the_ledger_during_a_slow_append, RemoteRing) {
    ring.ledger_delay = std::chrono::seconds{5};
    ring.poll_delay = std::chrono::milliseconds{10};
    ring.segment_polls = 0;
    for (std::uint64_t id = 0; id < 3; ++id) push_at(id);
    ring.send_request(1, "new", hello("tea", 7));
    ring.run(std::chrono::seconds{30});
    BOOST_TEST(ring.replies_at<Welcome>(1, "new").size() == 1U);
    BOOST_TEST(ring.segment_polls == 0U);
}

/// The holder decides more rounds during each poll by node 1, so that node never finds its own table up to date.
BOOST_FIXTURE_TEST_CASE(a_hello_is_answered_while_another_node_decides_rounds_continuously, RemoteRing) {
    ring.ledger_delay = std::chrono::milliseconds{1};
    ring.poll_delay = std::chrono::milliseconds{10};
    for (int turn = 0; turn < 300; ++turn) {
        if (turn == 50) ring.send_request(1, "new", hello("tea", 7));
        push_at(0);
        ring.run(std::chrono::milliseconds{1});
    }
    BOOST_TEST(ring.replies_at<Welcome>(1, "new").size() == 1U);
}

/// For example, the disk of its folder hangs. Its main loop goes on, and could answer every call.
BOOST_AUTO_TEST_CASE(the_ring_continues_without_a_node_whose_ledger_never_replies) {
    for (std::uint64_t hung = 0; hung < 3; ++hung) {
        RemoteRing world;
        world.ring.unanswered.insert({hung});
        const auto other = (hung + 1) % 3;
        for (int turn = 0; turn < 10; ++turn) {  // the token comes to rest at the node that has all work
            world.push_at(hung);
            world.ring.run(std::chrono::milliseconds{10});
        }
        world.push_at(other);
        world.ring.run(std::chrono::seconds{12});
        BOOST_REQUIRE_EQUAL(world.ring.running(), 2U);
        const auto view = world.ring.status(other).view;
        world.ring.send_request(other, "new", hello("tea", 7));
        world.ring.run(std::chrono::seconds{10});
        BOOST_TEST(world.ring.replies_at<Welcome>(other, "new").size() == 1U);
        BOOST_TEST((world.ring.status(other).view == view));
    }
}

BOOST_FIXTURE_TEST_CASE(two_outages_in_a_row_do_not_keep_a_node_outside_the_ring, RemoteRing) {
    for (int outage = 0; outage < 2; ++outage) {
        ring.ledger_delay = std::chrono::seconds{5};
        ring.kill(2);
        ring.run(std::chrono::seconds{1});
        ring.ledger_delay = {};
        ring.run(std::chrono::seconds{5});
        check_one_ring(ring, 2);
        ring.boot(2);
        ring.run(std::chrono::seconds{1});
        check_one_ring(ring, 3);
    }
}

BOOST_AUTO_TEST_CASE(busy_members_take_turns_making_the_largest_bid_of_a_round) {
    auto config = RemoteRing::config();
    config.bid_bytes = 2000;  // one of the pushes below
    SmallRing ring{3, config};
    ring.boot_all();
    ring.run(std::chrono::seconds{2});
    check_service(ring, "c");
    ring.link_delay = std::chrono::milliseconds{1};
    std::vector<NodeId> writers_of_six;
    ring.decided = [&](NodeId writer) {
        if (ring.ledger.rounds.back().count == 4 + 1 + 1) writers_of_six.push_back(writer);
    };
    for (std::uint64_t number = 2; number <= 60; ++number) {
        for (std::uint64_t id = 0; id < 3; ++id) {
            ring.step({id},
                      ClientArrived{{"c", {}}, push("c" + std::to_string(id), 7, number, {std::string(1800, 'x')})});
        }
    }
    for (std::uint64_t id = 0; id < 3; ++id) ring.step({id}, Ticked{});
    ring.run(std::chrono::seconds{1});
    BOOST_REQUIRE_GE(writers_of_six.size(), 20U);
    for (std::size_t turn = 1; turn < 20; ++turn) {
        BOOST_TEST(writers_of_six[turn].value == (writers_of_six[turn - 1].value + 1) % 3);
    }
    for (std::uint64_t id = 0; id < 3; ++id) BOOST_TEST(ring.replies_at<Ack>(id, "c").back().last.value == 60U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
