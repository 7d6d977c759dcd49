// Tests strict mode and the behavior that it shares with fast mode, with both a local and a remote ledger.
#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(ring_modes)

namespace {

/// Runs `check` on a new idle ring of three for each backend and each node, at which the client "tea" has a session.
void on_every_ring(std::initializer_list<Mode> modes, void (*check)(SmallRing&, std::uint64_t node)) {
    for (const auto mode : modes) {
        for (std::uint64_t variant = 0; variant < 6; ++variant) {
            BOOST_TEST_INFO_SCOPE("strict " << (mode == Mode::strict) << ", variant " << variant);
            SmallRing ring{3, {.self = {}, .client_limits = {}, .remote_ledger = variant >= 3, .mode = mode}};
            ring.boot_all();
            ring.run(2s);
            ring.send_request(variant % 3, "tea", hello("tea", 7));
            ring.run(10s);
            check(ring, variant % 3);
        }
    }
}

}  // namespace

BOOST_AUTO_TEST_CASE(an_epoch_is_fast_only_if_every_member_is_set_to_fast) {
    for (std::uint64_t odd = 0; odd < 3; ++odd) {
        SmallRing ring{3};
        ring.hosts[{odd}].config.mode = Mode::strict;
        const auto check = [&](Mode mode, std::size_t members, const std::string& client) {
            ring.run(2s);
            check_service(ring, client);
            check_one_ring(ring, members);
            BOOST_TEST((ring.status((odd + 1) % 3).view.value().mode == mode));
        };
        ring.boot_all();
        check(Mode::strict, 3, "a");
        ring.kill(odd);
        check(Mode::fast, 2, "b");
        ring.boot(odd);
        check(Mode::strict, 3, "c");
    }
}

BOOST_AUTO_TEST_CASE(a_lone_clients_round_takes_one_lap_which_carries_the_previous_result) {
    on_every_ring({Mode::strict}, [](SmallRing& ring, std::uint64_t node) {
        for (std::uint64_t number = 1; number <= 20; ++number) {
            ring.hops = 0;
            ring.send_request(node, "tea", push("tea", 7, number, {"x"}));
            ring.run(10ms);
            if (number > 1) BOOST_TEST(ring.hops == 3U);  // the first round also brings the token here
            BOOST_TEST(ring.replies_at<Ack>(node, "tea").size() == number);
            BOOST_TEST(!ring.hosts[{node}].node->holder_hint());
        }
        ring.run(10ms);  // the last result makes a lap of its own
        BOOST_TEST(ring.status((node + 2) % 3).tip.sequence.value == 20U);
    });
}

BOOST_AUTO_TEST_CASE(a_strict_ring_writes_nothing_in_an_epoch_with_a_frozen_member) {
    on_every_ring({Mode::strict}, [](SmallRing& ring, std::uint64_t node) {
        const auto epoch = ring.ledger.tip().epoch;
        ring.decided = [&](NodeId) { BOOST_TEST((ring.ledger.tip().epoch > epoch)); };
        const auto frozen = ring.freeze((node + 1) % 3);
        ring.send_request(node, "tea", push("tea", 7, 1, {"x"}));
        ring.run(2s);
        BOOST_TEST(count_in_output(ring, "x") == 1U);
    });
}

BOOST_AUTO_TEST_CASE(a_frozen_holder_is_detected_even_when_nobody_needs_the_token) {
    on_every_ring({Mode::strict, Mode::fast}, [](SmallRing& ring, std::uint64_t node) {
        for (std::uint64_t number = 1; number < 40 + 2 * node; ++number) {
            ring.send_request(node, "tea", push("tea", 7, number, {"x"}));
            ring.run(130ms);
        }
        std::uint64_t holder = 0;
        while (!ring.status(holder).holder) ++holder;
        const auto frozen = ring.freeze(holder);
        ring.run(520ms);
        BOOST_TEST(ring.status((holder + 1) % 3).view.value_or(View{}).members.size() == 2U);
    });
}

BOOST_AUTO_TEST_CASE(pings_do_not_move_the_token_and_stop_when_the_ring_is_idle) {
    on_every_ring({Mode::strict, Mode::fast}, [](SmallRing& ring, std::uint64_t node) {
        ring.send_request(node, "tea", push("tea", 7, 1, {"x"}));
        ring.run(1100ms);
        ring.hops = 0;
        ring.run(4s);
        BOOST_TEST(ring.hops == 0U);
        BOOST_TEST(!ring.next_wakeup());
    });
}

BOOST_AUTO_TEST_SUITE_END()
