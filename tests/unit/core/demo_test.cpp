// Runs `anel demo` in simulated time. Each round must contain one message from each of the five clients.
#include <fmt/format.h>

#include "ring/tools/up/demo_step.hpp"
#include "tests/unit/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(demo)

namespace {

using command::DemoStep;

struct Demonstration {
    static constexpr Duration interval = 1s;
    struct DemoClient {
        std::string id;
        DemoStep step;
        std::optional<Instant> sends_at;  ///< none: it waits for its ack
        std::uint64_t sent = 0;
        std::uint64_t due = 1;
        Instant frozen_until{};
    };
    SmallRing ring{5, {.self = {}, .linger = DemoStep::linger(interval), .client_limits = {}}};
    std::mt19937_64 random;
    std::vector<DemoClient> clients;

    explicit Demonstration(std::uint64_t seed) : random{seed} {
        ring.link_delay = 1ms;
        ring.boot_all();
        ring.run(2s);
        for (std::uint64_t node = 0; node < 5; ++node) {  // they start over several seconds
            ring.send_request(node, "c", hello(std::to_string(node), 7));
            ring.run(Duration{random() % 1'000'000});
        }
        ring.run(2s);
        for (std::uint64_t node = 0; node < 5; ++node) {
            clients.push_back({std::to_string(node), DemoStep{interval, ring.ledger.tip().round}, after_a_pause()});
        }
    }

    Instant after_a_pause() { return ring.now + DemoStep::pause(interval, random); }

    void run(Duration time) {
        for (const auto until = ring.now + time; ring.now < until; ring.run(5ms)) {
            for (std::uint64_t node = 0; node < 5; ++node) act(node, clients[node]);
        }
    }
    void act(std::uint64_t node, DemoClient& client) {
        if (ring.now < client.frozen_until) return;
        for (const auto& reply : std::exchange(ring.hosts[{node}].replies["c"], {})) {
            const auto* ack = std::get_if<Ack>(&reply);
            if (!ack || ack->last.value != client.sent) continue;
            client.due = client.step.acked(ack->round, ring.now);
            client.sends_at = after_a_pause();
        }
        if (!client.sends_at || ring.now < *client.sends_at) return;
        client.sends_at.reset();
        for (; client.due > 0; --client.due, ++client.sent) {
            ring.send_request(node, "c", push(client.id, 7, client.sent + 1, {std::to_string(client.sent)}));
        }
    }

    /// The text of each round that has messages.
    std::vector<std::string> rounds() const {
        std::vector<std::string> texts;
        std::size_t offset = 0;
        for (const auto& round : ring.ledger.rounds) {
            if (round.count > 0) texts.push_back(ring.ledger.output.substr(offset, round.output_bytes));
            offset += round.output_bytes;
        }
        return texts;
    }
};

std::string round_in_step(std::size_t number) {
    std::string text;
    for (int node = 0; node < 5; ++node) text += fmt::format("Container {} \nMensagem: {}\n", node, number);
    return text + std::string(56, '#') + "\n";
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_demo_writes_one_round_per_second_with_one_message_from_every_client) {
    for (std::uint64_t seed = 0; seed < 10; ++seed) {
        BOOST_TEST_INFO_SCOPE("seed " << seed);
        Demonstration demo{seed};
        demo.run(100s);
        const auto rounds = demo.rounds();
        BOOST_TEST((rounds.size() >= 95 && rounds.size() <= 105), rounds.size());
        for (std::size_t number = 0; number < rounds.size(); ++number) {
            BOOST_REQUIRE_EQUAL(rounds[number], round_in_step(number));
        }
    }
}

BOOST_AUTO_TEST_CASE(a_demo_client_that_missed_rounds_catches_up_with_the_others) {
    for (std::uint64_t seed = 0; seed < 10; ++seed) {
        BOOST_TEST_INFO_SCOPE("seed " << seed);
        Demonstration demo{seed};
        *demo.clients[seed % 5].sends_at += 1s + static_cast<int>(seed) * 370ms;
        demo.run(20s);
        const auto rounds = demo.rounds();
        BOOST_TEST(rounds.at(0) != round_in_step(0));
        for (std::size_t number = 10; number < rounds.size(); ++number) {
            BOOST_REQUIRE_EQUAL(rounds[number], round_in_step(number));
        }
    }
}

BOOST_AUTO_TEST_CASE(a_demo_client_that_reads_its_ack_late_catches_up_with_the_others) {
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
        BOOST_TEST_INFO_SCOPE("seed " << seed);
        Demonstration demo{seed};
        demo.run(5s);
        auto& client = demo.clients[seed % 5];
        while (client.sends_at) demo.run(5ms);
        client.frozen_until = demo.ring.now + 500ms + static_cast<int>(seed) * 100ms;
        demo.run(15s);
        const auto rounds = demo.rounds();
        BOOST_TEST(rounds.back() == round_in_step(rounds.size() - 1));
    }
}

BOOST_AUTO_TEST_CASE(unrelated_sessions_do_not_put_the_demo_clients_out_of_step) {
    Demonstration demo{1};
    demo.run(5s);
    for (std::uint64_t visit = 1; visit <= 20; ++visit) {
        demo.ring.send_request(visit % 5, "visitor", hello("visitor", visit));
        demo.run(130ms);
        demo.ring.send_request(visit % 5, "visitor", bye("visitor", visit));
        demo.run(340ms);
    }
    demo.run(3s);
    const auto rounds = demo.rounds();
    BOOST_TEST(demo.ring.ledger.rounds.size() >= rounds.size() + 30);
    for (std::size_t number = 0; number < rounds.size(); ++number) {
        BOOST_REQUIRE_EQUAL(rounds[number], round_in_step(number));
    }
}

BOOST_AUTO_TEST_SUITE_END()
