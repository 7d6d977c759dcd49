// Key distribution across multiple machines, with real folders and an in-memory server that can be rolled back.
#include "store/replication/shared/key_sync.hpp"

#include <algorithm>
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <mutex>

#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/wait_until.hpp"

namespace anel::testing {
namespace {

struct KeyServers {
    std::mutex mutex;
    SharedValue::Versioned value;

    SharedValue::Versioned snapshot() {
        const std::lock_guard lock{mutex};
        return value;
    }
    void put_back(const SharedValue::Versioned& old) {
        const std::lock_guard lock{mutex};
        value = old;
    }
    SharedKeys keys() { return parse_shared_keys(snapshot().text).value_or(SharedKeys{}); }
    std::ptrdiff_t lines_of(std::uint64_t node) {
        return std::ranges::count_if(keys().nodes, [&](const auto& line) { return line.second.node == node; });
    }
};

/// A folder, its way to the servers, and its node while that runs.
class KeyMachine final : public SharedValue {
public:
    KeyMachine(KeyServers& servers, std::uint64_t id) : servers_{servers}, id_{id} {
        folders = DataFolder::open(folder_.path(), Intent::fill).value();
        BOOST_REQUIRE(folders.make_ledger_folders());
    }
    ~KeyMachine() override { stop(); }

    Result<Versioned> read() override {
        if (is_cut_off) return failure(ErrorCode::unreachable, "cut off");
        return servers_.snapshot();
    }
    Result<bool> replace(std::uint64_t position, const std::string& text) override {
        if (is_cut_off) return failure(ErrorCode::unreachable, "cut off");
        const std::lock_guard lock{servers_.mutex};
        if (servers_.value.position != position) return false;
        servers_.value = {position + 1, text};
        return true;
    }
    std::size_t bytes_max() override { return room; }

    void start() {
        auto started = KeySync::start(*this, {folder_.path(), NodeId{id_}, lease, warnings});
        BOOST_REQUIRE_MESSAGE(started, error_text(started));
        node_ = std::move(*started);
    }
    void stop() { node_.reset(); }
    [[nodiscard]] ClientKeys serves_by() { return node_->read(); }
    [[nodiscard]] bool lets_in(const std::string& key) { return serves_by().at_client_port(key) != nullptr; }
    void give(const KeyPair& pair) {
        std::ofstream{folder_.path() / ledger_folder / server_secret}
            << anel::text_of({pair.public_key, pair.secret, {}});
    }
    void ask_for(const KeySet& change) { BOOST_REQUIRE(add_key_change(folders, change)); }
    [[nodiscard]] bool has_passed_on() {
        static_cast<void>(serves_by());
        return key_changes(folders).value().empty();
    }
    void change(const KeySet& set) {
        ask_for(set);
        wait_until([&] { return has_passed_on(); });
    }

    DataFolder folders;
    std::chrono::milliseconds lease{300};
    std::shared_ptr<Warnings> warnings = std::make_shared<Warnings>();
    std::atomic<bool> is_cut_off = false;
    std::atomic<std::size_t> room = 1'000'000;

private:
    test::TestFolder folder_;
    KeyServers& servers_;
    std::uint64_t id_;
    std::unique_ptr<KeySync> node_;
};

struct RingWithKeys {
    RingWithKeys() {
        zero.give(ring);
        one.give(ring);
    }
    [[nodiscard]] KeySet adding(const std::string& key, const std::string& name) const {
        return {.entries = {{key, {name, ring.public_key}}, {closing, {std::string{closing_entry}, ring.public_key}}}};
    }
    const KeyPair ring = *new_key_pair();
    const std::string closing = std::string(40, 'c');
    const std::string alice = std::string(40, 'a');
    const std::string bob = std::string(40, 'b');
    KeyServers servers;
    KeyMachine zero{servers, 0};
    KeyMachine one{servers, 1};
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(key_sync, RingWithKeys)

BOOST_AUTO_TEST_CASE(the_keys_round_trip_as_text_and_truncated_text_is_rejected) {
    auto set = adding(alice, "alice");
    set.entries[bob] = entry_of("bob", ring.public_key, {.ids = {"a\tb", "bob/*"}, .read = false, .rate = 50'000});
    set.removed = {std::string(40, 'r')};
    const SharedKeys keys{7, set, {{8, {0, 7, bob, ""}}, {~0ULL, {2, 6, "", "a trouble"}}}};
    const auto text = to_text(keys);
    BOOST_TEST((parse_shared_keys(text) == keys));
    for (std::size_t bytes = 0; bytes + 1 < text.size(); ++bytes) BOOST_TEST(!parse_shared_keys(text.substr(0, bytes)));
    BOOST_TEST(!parse_shared_keys(to_text(SharedKeys{.set = adding(alice, "../alice")})));
}

BOOST_AUTO_TEST_CASE(the_first_of_two_concurrent_additions_of_one_key_name_wins) {
    auto set = adding(alice, "alice");
    set.merge(adding(bob, "alice"));
    set.merge({.entries = {{bob, {"bob", new_key_pair()->public_key}}}});
    BOOST_TEST((set == adding(alice, "alice")));
}

BOOST_AUTO_TEST_CASE(a_node_that_was_down_has_the_current_keys_once_it_has_started) {
    zero.start();
    zero.change(adding(alice, "alice"));
    one.start();
    BOOST_TEST(one.lets_in(alice));
    one.stop();
    BOOST_TEST(servers.lines_of(1) == 0, "nobody waits for a node that has left");
    zero.change(adding(bob, "bob"));
    zero.change({.removed = {alice}});
    one.start();
    BOOST_TEST((!one.lets_in(alice) && one.lets_in(bob)));
    BOOST_TEST((clients_with_keys(one.folders).value() == std::vector<std::string>{"bob"}));
}

BOOST_AUTO_TEST_CASE(an_isolated_node_stops_serving_before_a_key_removal_is_confirmed) {
    zero.start();
    zero.change(adding(alice, "alice"));
    one.start();
    one.is_cut_off = true;
    zero.change({.removed = {alice}});
    wait_until([&] { return zero.has_passed_on() && servers.lines_of(1) == 0; });
    BOOST_TEST(one.serves_by().are_stale());
    one.is_cut_off = false;
    ClientKeys back;
    wait_until([&] { return !(back = one.serves_by()).are_stale(); });
    BOOST_TEST((back.needed && back.clients.empty()));
}

BOOST_AUTO_TEST_CASE(a_node_does_not_overwrite_the_entry_of_an_isolated_node_with_its_id) {
    zero.start();
    zero.is_cut_off = true;
    const auto first = servers.keys().nodes.begin()->first;
    KeyMachine twin{servers, 0};
    twin.lease = std::chrono::minutes{10};
    twin.start();
    BOOST_TEST(servers.lines_of(0) == 2);
    twin.stop();
    BOOST_TEST((servers.lines_of(0) == 1 && servers.keys().nodes.contains(first)));
}

BOOST_AUTO_TEST_CASE(a_dead_nodes_entry_is_removed_when_another_node_starts) {
    const auto live_and_die = [&] {
        one.start();
        const auto while_it_lived = servers.snapshot();
        one.stop();
        servers.put_back(while_it_lived);
    };
    live_and_die();
    live_and_die();
    BOOST_TEST(servers.lines_of(1) == 1);
    zero.start();
    wait_until([&] { return zero.has_passed_on() && servers.lines_of(1) == 0; });
}

BOOST_AUTO_TEST_CASE(a_rollback_of_the_servers_does_not_revive_a_removed_key) {
    zero.start();
    const auto while_open = servers.snapshot();
    zero.change(adding(alice, "alice"));
    const auto with_alice = servers.snapshot();
    zero.change(adding(bob, "bob"));
    zero.change({.removed = {alice}});
    for (const auto& old : {while_open, with_alice, SharedValue::Versioned{}}) {
        zero.stop();
        servers.put_back(old);
        zero.start();
        KeyMachine empty{servers, 2};
        empty.give(ring);
        empty.start();
        for (auto* machine : {&zero, &empty}) BOOST_TEST((machine->lets_in(bob) && !machine->lets_in(alice)));
    }
}

BOOST_AUTO_TEST_CASE(a_machine_serves_no_clients_until_it_has_the_rings_secret_key) {
    zero.start();
    zero.change(adding(alice, "alice"));
    KeyMachine empty{servers, 2};
    empty.start();
    for (const std::string words : {"lacks the ring's secret key", "is not the ring's secret key"}) {
        wait_until([&] {
            static_cast<void>(empty.serves_by());
            return zero.serves_by().warnings[2].find(words) != std::string::npos;
        });
        const auto keys = empty.serves_by();
        BOOST_TEST((keys.needed && !keys.own && keys.clients.empty()));
        empty.give(*new_key_pair());
    }
    empty.give(ring);
    wait_until([&] { return empty.lets_in(alice); });
    BOOST_TEST(servers.snapshot().text.find(ring.secret) == std::string::npos);
}

BOOST_AUTO_TEST_CASE(only_a_ring_that_has_never_had_keys_imports_them_from_a_folder) {
    BOOST_REQUIRE(add_key(zero.folders, "alice", {alice}));
    BOOST_REQUIRE(add_key(one.folders, "bob", {bob}));
    zero.start();
    one.start();
    BOOST_TEST((one.lets_in(alice) && !one.lets_in(bob)));
}

BOOST_AUTO_TEST_CASE(a_node_restores_key_files_that_were_deleted_by_hand) {
    zero.start();
    zero.change(adding(alice, "alice"));
    std::error_code ignored;  // the node may be putting them back already
    std::filesystem::remove_all(zero.folders.path / ledger_folder / clients_folder, ignored);
    wait_until([&] {
        BOOST_REQUIRE(zero.serves_by().needed);
        return !clients_with_keys(zero.folders).value_or(std::vector<std::string>{}).empty();
    });
}

BOOST_AUTO_TEST_CASE(a_node_warns_while_it_cannot_store_keys_in_its_folder) {
    const auto in_the_way = zero.folders.path / ledger_folder / shared_keys_file;
    zero.start();
    wait_until([&] {
        std::error_code ignored;  // the node may put its file back in between
        std::filesystem::remove(in_the_way, ignored);
        return std::filesystem::create_directory(in_the_way, ignored);
    });
    wait_until([&] { return zero.has_passed_on() && !zero.warnings->all().empty(); });
    std::filesystem::remove(in_the_way);
    wait_until([&] { return zero.has_passed_on() && zero.warnings->all().empty(); });
}

BOOST_AUTO_TEST_CASE(full_servers_reject_a_new_key_but_never_a_removal) {
    zero.start();
    zero.change(adding(alice, "alice"));
    zero.room = 0;
    zero.change(adding(bob, "bob"));
    zero.change({.removed = {alice}});
    BOOST_TEST((zero.serves_by().needed && zero.serves_by().clients.empty()));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
