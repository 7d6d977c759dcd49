// Tests how a busy ring combines messages into rounds, avoids laps, and directs clients to the holder.
#include "ring/core/token/shortcuts/gathering.hpp"

#include <string>
#include <vector>

#include "ring/core/token/shortcuts/holder_hint.hpp"
#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

namespace {

/// Three nodes, and clients that are numbered from 0. The token rests at node 0.
struct BusyRing : SmallRing {
    std::vector<std::uint64_t> node_of;
    std::vector<std::uint64_t> sent;

    explicit BusyRing(std::vector<std::uint64_t> nodes, const NodeConfig& config = fast_config(), Duration append = {})
        : SmallRing{3, config}, node_of{std::move(nodes)}, sent(node_of.size()) {
        ledger_delay = append;
        boot_all();
        run(1s);
        for (std::size_t client = 0; client < sent.size(); ++client) open_session(client);
        for (int text = 0; text < 8; ++text) {
            send_request(0, "text", Blob::copy(std::string_view{"here"}));
            run(2s);
        }
        BOOST_REQUIRE(status(0).parked);
    }
    void open_session(std::size_t client) {
        send_request(node_of[client], std::to_string(client), hello(std::to_string(client), 7, sent[client]));
        run(served_within);
    }
    void send(std::size_t client, const std::string& payload = "x") {
        const auto name = std::to_string(client);
        send_request(node_of[client], name, push(name, 7, ++sent[client], {payload}));
    }
    /// All clients push at the same moment.
    void send_all() {
        for (std::size_t client = 0; client < sent.size(); ++client) send(client);
        run(0us);
    }
    /// One client pushes. @return how long it waited for its ack, in steps of 10 us.
    Duration ack_time(std::size_t client, const std::string& payload = "x") {
        const auto begun = now;
        const auto& replies = hosts[{node_of[client]}].replies[std::to_string(client)];
        const auto before = replies.size();
        send(client, payload);
        for (run(0us); replies.size() == before && now < begun + 1s;) run(10us);
        return now - begun;
    }
    std::optional<NodeId> named_by(std::uint64_t node) const { return hosts.at({node}).node->holder_hint(); }
};

enum class Commit { append, sync };

struct SlowLoad {
    double per_round = 0;  ///< messages
    Duration mean_ack_time{};
};

/// Three hundred rounds on a slow ledger. Each client sends its next message some time after the ack of the last one.
SlowLoad run_load(Commit commit, Duration takes, const std::vector<Duration>& pauses) {
    auto config = fast_config();
    config.remote_ledger = commit == Commit::append;
    BusyRing ring{std::vector<std::uint64_t>(pauses.size(), 0), config, config.remote_ledger ? takes : Duration{}};
    ring.sync_time = config.remote_ledger ? Duration{} : takes;
    const auto before = ring.ledger.rounds.size();
    std::vector<std::optional<Instant>> send_at;
    for (const auto pause : pauses) send_at.emplace_back(ring.now + pause);
    Duration waited{};
    std::int64_t acked = 0;
    constexpr Duration step = 100us;
    for (; ring.ledger.rounds.size() < before + 300; ring.run(step)) {
        for (std::size_t client = 0; client < pauses.size(); ++client) {
            auto& next = send_at[client];
            auto& replies = ring.hosts[{0}].replies[std::to_string(client)];
            if (!next && !replies.empty() && std::holds_alternative<Ack>(replies.back())) {
                next = ring.now + pauses[client];
                ++acked;
            }
            if (next && ring.now >= *next) {
                replies.clear();
                ring.send(client);
                next.reset();
            }
            if (!next) waited += step;
        }
    }
    return {static_cast<double>(acked) / 300, waited / acked};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(group_commit)

BOOST_AUTO_TEST_CASE(a_round_closes_as_soon_as_all_recently_acked_clients_have_pushed_again) {
    BusyRing ring{{0, 0, 0, 0, 0}};
    ring.send_all();
    const auto before = ring.ledger.rounds.size();
    for (std::size_t turn = 1; turn <= 20; ++turn) {
        for (std::size_t client = 0; client < 5; ++client) {
            ring.run(40us);
            ring.send(client);
        }
        ring.run(0us);
        BOOST_REQUIRE_EQUAL(ring.ledger.rounds.size(), before + turn);
        BOOST_TEST(ring.ledger.rounds.back().count == 5U);
    }
}

BOOST_AUTO_TEST_CASE(plain_text_clients_take_part_in_group_commit) {
    BusyRing ring{{}};
    for (const auto pause : {0us, 50us}) {
        for (const char* sender : {"a", "b", "c"}) {
            if (pause > 0us) ring.run(pause);
            ring.send_request(0, sender, Blob::copy(std::string_view{"text"}));
        }
        ring.run(0us);
        BOOST_TEST(ring.ledger.rounds.back().count == 3U);
    }
}

BOOST_AUTO_TEST_CASE(clients_that_stop_sending_delay_the_others_only_once) {
    BusyRing ring{{0, 0, 0}};
    ring.send_all();
    ring.run(500us);
    BOOST_TEST(ring.ack_time(0).count() == Gathering::wait_max.count());
    BOOST_TEST(ring.ack_time(0).count() == 0);
}

BOOST_AUTO_TEST_CASE(group_commit_does_not_delay_a_single_client_or_clients_that_take_turns) {
    BusyRing ring{{0, 0, 1}};
    for (const std::size_t client : {0U, 0U, 0U, 1U, 0U, 2U, 0U, 2U, 1U})
        BOOST_TEST(ring.ack_time(client).count() == 0);
}

BOOST_AUTO_TEST_CASE(several_acks_for_one_client_do_not_delay_the_next_round) {
    const Instant now{1s};
    for (const std::string second : {"a", "b"}) {
        Gathering gathering;
        gathering.acks_sent({ReplyClient{{"a", {}}, Ack{}}, ReplyClient{{second, {}}, Ack{}}}, now);
        gathering.request_came(now);
        BOOST_TEST(gathering.waits(100, now) == (second == "b"));
    }
}

BOOST_AUTO_TEST_CASE(group_commit_delays_neither_a_large_round_nor_the_first_after_a_pause) {
    BusyRing ring{{0, 0, 0}};
    ring.send_all();
    ring.run(Gathering::expected_for);
    BOOST_TEST(ring.ack_time(0).count() == 0);
    ring.send_all();
    BOOST_TEST(ring.ack_time(0, std::string(Gathering::enough_bytes, 'x')).count() == 0);
}

BOOST_AUTO_TEST_CASE(the_token_makes_no_lap_if_all_clients_are_connected_to_the_holder) {
    BusyRing ring{std::vector<std::uint64_t>(300, 0)};
    const auto hops = ring.hops;
    for (int turn = 0; turn < 5; ++turn) ring.send_all();
    BOOST_TEST(ring.hops == hops);
    ring.run(1s);
    check_one_ring(ring, 3);
}

BOOST_AUTO_TEST_CASE(a_member_gets_the_token_at_once_if_its_results_exceed_one_control_message) {
    std::vector<std::uint64_t> nodes(300, 0);
    nodes.back() = 1;
    BusyRing ring{nodes};
    for (std::size_t client = 0; client < 299; ++client) ring.send(client);
    ring.run(0us);
    BOOST_TEST(ring.ack_time(299).count() <= Gathering::wait_max.count());
    BOOST_TEST(ring.replies_at<Ack>(1, "299").back().runs.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_frozen_holder_is_detected_before_its_clients_fail_over) {
    BusyRing ring{{0}};
    for (int message = 0; message < 115; ++message) {  // one lap, and more rounds after it
        ring.run(10ms);
        (void)ring.ack_time(0);
    }
    const auto frozen = ring.freeze(0);
    ring.run(450ms);
    BOOST_TEST(ring.status(1).view.value_or(View{}).members.size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_node_stops_acking_a_client_that_has_moved_to_another_node) {
    BusyRing ring{{1}};
    (void)ring.ack_time(0);
    ring.node_of[0] = 0;
    ring.open_session(0);
    for (int message = 0; message < 5; ++message) {
        (void)ring.ack_time(0);
        ring.run(1s);
    }
    BOOST_TEST(ring.replies_at<Ack>(1, "0").size() == 2U);
    ring.node_of[0] = 1;
    BOOST_TEST(ring.ack_time(0).count() == 0);
}

BOOST_AUTO_TEST_CASE(acks_name_the_holder_unless_the_acking_node_is_the_holder) {
    BusyRing ring{{2}};
    (void)ring.ack_time(0);
    BOOST_TEST((ring.named_by(2) == NodeId{0}));
    BOOST_TEST(!ring.named_by(0).has_value());
    for (int message = 0; message < 6; ++message) (void)ring.ack_time(0);
    BOOST_TEST(!ring.named_by(2).has_value());
}

BOOST_AUTO_TEST_CASE(nearby_clients_share_one_append_to_a_slow_replicated_log) {
    for (const auto append : {1ms, 3ms, 8ms, 30ms}) {
        const auto load = run_load(Commit::append, append, {100us, 200us, 300us, 400us, 500us});
        BOOST_CHECK_MESSAGE(load.per_round > 4.7, append.count() << " ms: " << load.per_round);
    }
}

BOOST_AUTO_TEST_CASE(waiting_clients_share_one_sync_of_a_slow_disk) {
    for (const auto& pauses : {std::vector<Duration>{100us, 600us}, {100us, 400us, 700us, 900us, 1100us}}) {
        const auto load = run_load(Commit::sync, 5ms, pauses);
        BOOST_TEST(load.mean_ack_time.count() < Duration{6500us}.count());
    }
}

BOOST_AUTO_TEST_CASE(a_slow_disk_does_not_make_a_lone_client_or_pausing_clients_wait_longer) {
    BOOST_TEST(run_load(Commit::sync, 5ms, {100us}).mean_ack_time.count() <= Duration{5100us}.count());
    BOOST_TEST(run_load(Commit::sync, 5ms, {9ms, 13ms, 17ms, 23ms}).mean_ack_time.count() <= Duration{7500us}.count());
}

BOOST_AUTO_TEST_CASE(clients_that_are_prompt_only_by_chance_are_not_held_back) {
    const Connection first{"a", {}}, second{"b", {}};
    Gathering gathering;
    Instant now{1s};
    for (int turn = 0; turn < 100; ++turn) {
        gathering.sync_took(5ms);
        gathering.acks_sent({ReplyClient{first, Ack{}}, ReplyClient{second, Ack{}}}, now += 5ms);
        gathering.request_came(now, &first);
        gathering.request_came(now + (turn % 4 == 0 ? 4ms : 1ms), &second);
        BOOST_REQUIRE(!gathering.joins_next_group(100));
    }
}

BOOST_AUTO_TEST_CASE(a_round_does_not_wait_for_clients_slower_than_the_replicated_log) {
    for (const auto append : {3ms, 8ms, 30ms}) {
        const Duration far = append * 5 / 2;
        for (const auto& pauses : {std::vector<Duration>(5, far), {100us, 200us, 300us, far, far + 1ms}}) {
            // Without any wait, a message needs the rest of the append in progress, and its own.
            const auto load = run_load(Commit::append, append, pauses);
            BOOST_CHECK_MESSAGE(load.mean_ack_time.count() <= Duration{2 * append}.count(),
                                append.count() << " ms: " << load.mean_ack_time.count());
        }
    }
}

BOOST_AUTO_TEST_CASE(acks_name_the_holder_on_multiple_machines) {
    auto config = fast_config();
    config.remote_ledger = true;
    BusyRing ring{{2}, config};
    (void)ring.ack_time(0);
    BOOST_TEST(ring.named_by(2).has_value());
}

BOOST_AUTO_TEST_CASE(the_holder_named_in_acks_changes_only_once_the_token_has_settled) {
    HolderHint hint;
    hint.begin({0});
    Instant now{1s};
    for (std::uint64_t round = 0; round < 100; ++round) {
        hint.round_of({1 + round % 2}, now += 10ms);
        BOOST_TEST((hint.for_clients_of({3}) == NodeId{0}));
        BOOST_TEST(!hint.for_clients_of({0}).has_value());
    }
    hint.round_of({2}, now + HolderHint::settled_after);
    BOOST_TEST((hint.for_clients_of({3}) == NodeId{2}));
    BOOST_TEST((hint.for_clients_of({0}) == NodeId{2}));
}

BOOST_AUTO_TEST_SUITE_END()
