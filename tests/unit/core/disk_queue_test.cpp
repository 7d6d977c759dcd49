// How much of the disk's queue each client gets.
#include "tests/unit/core/world/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

namespace {

/// Each batch of `bulk_bytes` fills a bid, and three of them are more than the allowance.
constexpr std::size_t bulk_bytes = 1000;
NodeConfig small_allowance() {
    auto config = one_of_three();
    config.bid_bytes = bulk_bytes;
    config.disk_allowance = 2500;
    return config;
}

/// "bulk" has ten batches waiting at this node, and nothing becomes durable by itself.
struct SlowDisk : Desk {
    explicit SlowDisk(NodeConfig config = small_allowance()) : Desk{std::move(config)} {
        for (const auto* id : {"bulk", "tea", "rum"}) greet(id, id, 1);
        for (std::uint64_t first = 1; first <= 10; ++first)
            arrive("bulk", push("bulk", 1, first, {std::string(bulk_bytes, 'x')}));
    }
    std::uint64_t written(std::string_view id) const { return context.sessions.find(id)->last.value; }
    /// The next message of a client, as node 1 bids it.
    Bid elsewhere(const char* id, std::size_t bytes) const {
        return bid_of(1, {{birth(id), push(id, 1, written(id) + 1, {std::string(bytes, 'y')})}});
    }
    /// Ten rounds, in each of which these clients of another node have a message of so many bytes.
    void rounds_beside(const std::vector<const char*>& others, std::size_t bytes) {
        for (int lap = 0; lap < 10; ++lap) {
            std::vector<Bid> bids;
            for (const auto* id : others) bids.push_back(elsewhere(id, bytes));
            round(std::move(bids));
        }
    }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(disk_queue)

BOOST_AUTO_TEST_CASE(a_client_that_is_alone_may_fill_the_disk_queue) {
    SlowDisk desk;
    desk.rounds_beside({}, 0);
    BOOST_TEST(desk.written("bulk") == 10U);
}

BOOST_AUTO_TEST_CASE(clients_that_send_about_as_much_as_each_other_may_fill_the_disk_queue) {
    for (const auto format : {OutputFormat::classic, OutputFormat::jsonl}) {
        auto config = small_allowance();
        config.format = format;
        SlowDisk desk{config};
        desk.rounds_beside({"tea", "rum"}, bulk_bytes * 6 / 10);
        BOOST_TEST(desk.written("bulk") == 10U);
    }
}

BOOST_AUTO_TEST_CASE(beside_a_small_client_of_another_node_a_large_one_gets_the_allowance_for_each_sync) {
    SlowDisk desk;
    for (const std::uint64_t expected : {3U, 6U, 9U, 10U}) {
        desk.rounds_beside({"tea"}, 4);
        BOOST_TEST(desk.written("bulk") == expected);
        BOOST_TEST(!desk.clients.has_work());
        desk.durable();
    }
}

BOOST_AUTO_TEST_CASE(a_large_client_is_held_to_the_allowance_while_a_small_client_of_its_own_node_waits) {
    SlowDisk desk;
    desk.arrive("tea", push("tea", 1, 1, {"milk"}));
    desk.rounds_beside({}, 0);
    BOOST_TEST(desk.written("bulk") == 3U);
    desk.durable();
    desk.rounds_beside({}, 0);
    BOOST_TEST(desk.written("bulk") == 10U, "the small one waits no more");
}

BOOST_AUTO_TEST_CASE(only_the_hog_waits_and_its_batches_keep_their_order) {
    SlowDisk desk;
    for (std::uint64_t lap = 1; lap <= 10; ++lap) {
        desk.arrive("tea", push("tea", 1, lap, {"milk"}));
        desk.round();
    }
    Wake wake;
    desk.clients.add_copies(wake);
    BOOST_TEST(wake.entries.empty());
    BOOST_TEST(desk.written("tea") == 10U);
    BOOST_TEST(desk.written("bulk") == 3U);
    desk.durable();
    desk.rounds_beside({}, 0);
    BOOST_TEST(desk.written("bulk") == 10U);
    BOOST_TEST(desk.said_of<Reject>().empty());
}

BOOST_AUTO_TEST_CASE(the_ids_of_a_key_count_as_one_client) {
    for (const bool tea_waits : {false, true}) {
        Desk desk{small_allowance()};
        const std::vector<std::string> ids{"alice/1", "alice/2", "alice/3", "alice/4", "alice/5", "alice/6"};
        for (const auto& id : ids) desk.greet(id, id, 1);
        desk.greet("tea", "tea", 1);
        if (tea_waits) desk.arrive("tea", push("tea", 1, 1, {"milk"}));
        for (const auto& id : ids)
            desk.clients.arrived(Desk::line(id), push(id, 1, 1, {std::string(bulk_bytes, 'x')}), {"alice"});
        while (desk.clients.has_work()) desk.round();
        BOOST_TEST(desk.clients.pending_messages() == (tea_waits ? 3U : 0U));
    }
}

BOOST_AUTO_TEST_CASE(the_ids_of_a_family_at_another_node_count_as_one_client) {
    SlowDisk desk;
    const std::vector ids{"bob/1", "bob/2", "bob/3", "bob/4"};
    for (const auto* id : ids) desk.decide({bid_of(1, {{0, hello(id, 1)}})});
    desk.rounds_beside(ids, bulk_bytes / 4);
    BOOST_TEST(desk.written("bulk") == 10U);
}

BOOST_AUTO_TEST_CASE(a_remote_ledger_has_no_disk_queue) {
    auto config = small_allowance();
    config.remote_ledger = true;
    SlowDisk desk{config};
    desk.rounds_beside({"tea"}, 4);
    BOOST_TEST(desk.written("bulk") == 10U);
}

BOOST_AUTO_TEST_CASE(a_node_that_waits_for_the_disk_ends_no_epoch_and_goes_on_afterwards) {
    for (const std::size_t nodes : {1U, 3U}) {
        SmallRing ring{nodes, small_allowance()};
        ring.boot_all();
        ring.run(2s);
        for (const auto* id : {"bulk", "tea"}) ring.say(0, id, hello(id, 7));
        ring.run(served_within);
        const auto epoch = ring.status(0).view->epoch;
        const std::string payload(bulk_bytes, 'x');

        ring.stuck = {{0}, {1}, {2}};
        ring.say(0, "tea", push("tea", 7, 1, {"milk"}));
        for (std::uint64_t first = 1; first <= 30; ++first) ring.say(0, "bulk", push("bulk", 7, first, {payload}));
        ring.run(2s);
        const auto written = times(ring, payload);
        BOOST_TEST((written >= 3 && written < 30), written);

        ring.stuck.clear();
        ring.run(served_within);
        BOOST_TEST(ring.told<Ack>(0, "bulk").back().last.value == 30U);
        BOOST_TEST((ring.status(0).view->epoch == epoch));
    }
}

BOOST_AUTO_TEST_SUITE_END()
