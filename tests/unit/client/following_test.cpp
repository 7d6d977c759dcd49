// When a session follows the holder that its acks name, and where to.
#include <string>
#include <vector>

#include "tests/unit/client/world.hpp"

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

namespace {

/// A session at node 0 of three, whose node acks each message after a millisecond.
struct BusyWorld : World {
    std::uint64_t acked = 0;

    explicit BusyWorld(Options wanted = options(3, 4, 64)) : World{std::move(wanted)} {
        living = numbered(3);
        begin();
    }
    void ack_naming(const std::string& holder, std::uint64_t count = 1) {
        now += 1ms;
        acked += count;
        reply(Ack{"tea", {acked}, {100 + acked}, {9}, {{{101}, acked}}, 1, holder});
    }
    /// Sends one message after the other. @return for how long, until it opened another link or the time was over.
    Duration work(const std::string& holder, Duration at_most, Duration pause = {}) {
        const auto begun = now;
        for (; now < begun + at_most; now += pause) {
            if (session.unsettled_messages() == 0) push("x");
            if (session.state() != LinkState::pushing) break;
            ack_naming(holder);
        }
        return now - begun;
    }
};

/// Where a busy client at `named[0]` goes. Empty: it stays.
std::string target_for(const std::vector<std::string>& named, const std::vector<std::string>& living,
                       const std::string& holder) {
    Following following{named};
    following.nodes_are(living);
    following.works(Instant{1s});
    for (std::size_t ack = 0; ack < Following::hints_min; ++ack) following.acked(holder, named[0], Instant{2s});
    return following.target().value_or("");
}

}  // namespace

BOOST_AUTO_TEST_SUITE(following_the_holder)

BOOST_AUTO_TEST_CASE(a_busy_client_goes_to_the_holder_and_sends_nothing_twice) {
    BusyWorld world;
    BOOST_TEST((world.work("2", 1s) == Following::busy_min));
    BOOST_TEST((world.opened == std::vector<std::size_t>{0, 2}));
    BOOST_TEST(world.session.trouble().empty());
    world.meet(world.acked);
    BOOST_TEST((world.work("", 1s) == 1s));
    BOOST_TEST(world.pushes.size() == world.acked);
}

BOOST_AUTO_TEST_CASE(light_traffic_stays_and_so_does_a_client_that_is_told_to) {
    BusyWorld light;
    light.work("2", 5s, Following::pause_max + 1ms);
    BOOST_TEST(light.opened.size() == 1U);
    auto wanted = World::options(3, 4, 64);
    wanted.stay = true;
    BusyWorld told{wanted};
    told.work("2", 1s);
    BOOST_TEST(told.opened.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_few_hints_or_hints_that_keep_changing_move_nobody) {
    BusyWorld world;
    world.work("2", 15ms);
    world.work("", 500ms);
    for (int turn = 0; turn < 20; ++turn) world.work(turn % 2 == 0 ? "1" : "2", 15ms);
    BOOST_TEST(world.opened.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_client_with_batches_in_flight_goes_when_all_are_acked) {
    BusyWorld world;
    world.work("2", Following::busy_min - 1ms);
    world.push_many(12);
    world.ack_naming("2", 4);
    world.forget_sent();
    world.push_many(8);
    world.ack_naming("2", 4);
    BOOST_TEST(world.pushes.empty());
    BOOST_TEST(!world.session.wants_step());
    BOOST_TEST(world.opened.size() == 1U);
    world.ack_naming("2", 4);
    BOOST_TEST(world.opened.back() == 2U);
    world.meet(world.acked);
    BOOST_REQUIRE_EQUAL(world.pushes.size(), 2U);
    BOOST_TEST(world.pushes[0].first.value == world.acked + 1);
}

BOOST_AUTO_TEST_CASE(a_client_that_has_finished_or_paused_does_not_go) {
    BusyWorld world;
    world.work("2", Following::busy_min);
    world.tick(1s);
    world.push("later");
    BOOST_TEST(world.opened.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_client_that_is_not_welcomed_returns_at_once_and_tries_again_only_when_the_ring_has_changed) {
    using Failure = void (*)(World&);
    for (const Failure fail : std::initializer_list<Failure>{
             [](World& world) { world.step(Disconnected{"refused"}); },
             [](World& world) { world.tick(Timing{}.connect_timeout()); },
             [](World& world) {
                 world.step(Connected{});
                 world.reply(NodesReply{LedgerId{std::uint64_t{9} << 32U}, {}});
             },
             [](World& world) {
                 world.step(Connected{});
                 world.reject(0, RejectCode::other_history);
             },
         }) {
        BusyWorld world;
        world.work("1", 1s);
        fail(world);
        world.meet(world.acked);
        world.work("1", 2s);
        BOOST_TEST((world.opened == std::vector<std::size_t>{0, 1, 0}));
        BOOST_TEST(world.lost.empty());
        world.reply(NodesReply{world.ledger, numbered(2)});
        world.work("1", 1s);
        BOOST_TEST(world.opened.back() == 1U);
    }
}

BOOST_AUTO_TEST_CASE(a_client_that_has_followed_fails_over_as_usual) {
    BusyWorld world;
    world.work("1", 1s);
    world.meet(world.acked);
    world.step(Disconnected{"killed"});
    BOOST_TEST(world.opened.back() == 2U);
}

BOOST_AUTO_TEST_CASE(a_client_rests_longer_after_each_move_and_forgets_that_after_a_quiet_time) {
    BusyWorld world;
    const auto chase = [&] {
        const auto took = world.work(world.session.node() == "1" ? "2" : "1", 10s);
        world.meet(world.acked);
        return took;
    };
    for (const Duration rest : {100ms, 200ms, 400ms, 800ms}) BOOST_TEST(chase().count() == rest.count());
    world.ack_naming("");
    world.tick(2min);
    for (const Duration rest : {100ms, 200ms}) BOOST_TEST(chase().count() == rest.count());
}

BOOST_AUTO_TEST_CASE(the_holder_is_found_under_the_address_that_the_user_knows) {
    const std::vector<std::string> own_ports{"172.18.0.2:5000", "172.18.0.3:5001"};
    const std::vector<std::string> one_port{"172.18.0.2:5000", "172.18.0.3:5000"};
    BOOST_TEST(target_for({"localhost:5000", "localhost:5001"}, own_ports, own_ports[1]) == "localhost:5001");
    BOOST_TEST(target_for({"localhost:5000"}, own_ports, own_ports[1]) == own_ports[1]);
    BOOST_TEST(target_for({"a:5001", "b:5001"}, own_ports, own_ports[1]) == own_ports[1]);
    BOOST_TEST(target_for({"node:5000"}, one_port, one_port[1]) == one_port[1]);
    BOOST_TEST(target_for({"localhost:5001"}, own_ports, own_ports[1]) == "");
    BOOST_TEST(target_for({"localhost:5000"}, own_ports, "10.0.0.1:5002") == "");
}

BOOST_AUTO_TEST_SUITE_END()
