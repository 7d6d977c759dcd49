// The node and client keys that are stored in the data folder.
#include <sys/stat.h>
#include <unistd.h>

#include <boost/test/unit_test.hpp>
#include <thread>

#include "store/backup/backup.hpp"
#include "store/keys/key_files.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/recording_disk.hpp"
#include "tests/support/error_text.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(key_files)

namespace {

/// Keys that are told apart by their letter.
Certificate pair_of(char letter) { return {std::string(40, letter), std::string(40, letter), {}}; }

Folders open(const TestFolder& folder) {
    auto folders = DataFolder::open(folder.path(), Intent::fill);
    BOOST_REQUIRE_MESSAGE(folders, error_text(folders));
    const auto made = folders->make_ledger_folders();
    BOOST_REQUIRE_MESSAGE(made, error_text(made));
    return std::move(*folders);
}

struct stat status_of(const std::filesystem::path& path) {
    struct stat status{};
    BOOST_REQUIRE(::stat(path.c_str(), &status) == 0);
    return status;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_power_cut_never_leaves_a_ring_that_requires_keys_but_has_none) {
    RecordingDisk disk;
    auto folders = DataFolder::open(disk.folder(), Intent::fill).value();
    BOOST_REQUIRE(folders.make_ledger_folders());
    disk.record();
    BOOST_REQUIRE(add_key(folders, "alice", pair_of('a')).value());
    testing::Dice dice{1};
    for (const auto& [cut, last_durable] : disk.take_moments()) {
        for (const auto& outcome : cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 20)) {
            const auto clients = cut.image(outcome)->find(".anel/clients");
            BOOST_TEST((!clients || clients->find("alice.key")));
        }
    }
    const auto after = disk.cut_power();
    BOOST_TEST(after.image(after.oldest())->find(".anel/clients/alice.key"));
}

BOOST_AUTO_TEST_CASE(nodes_that_create_the_key_pair_concurrently_end_up_sharing_one) {
    const TestFolder folder;
    const Folders folders = open(folder);
    std::array<std::string, 8> keys;
    std::vector<std::thread> makers;
    for (std::size_t maker = 0; maker < keys.size(); ++maker) {
        makers.emplace_back([&, maker] {
            const auto pair = server_certificate(folders);
            if (pair) keys.at(maker) = pair->public_key + pair->secret_key;
        });
    }
    for (auto& maker : makers) maker.join();
    BOOST_TEST(keys.front().size() == 80);
    for (const auto& key : keys) BOOST_TEST(key == keys.front());
    const auto shown = read_certificate(folder.path() / ".anel/server.key");
    BOOST_REQUIRE_MESSAGE(shown, error_text(shown));
    BOOST_TEST((*shown == Certificate{keys.front().substr(0, 40), {}, {}}));
}

BOOST_AUTO_TEST_CASE(only_the_owner_of_the_folder_can_read_the_secret_key) {
    const TestFolder folder;
    const Folders folders = open(folder);
    BOOST_REQUIRE(server_certificate(folders).has_value());
    BOOST_REQUIRE(add_key(folders, "alice", {pair_of('b').public_key}).value());
    const auto secret = status_of(folder.path() / ".anel/server.key_secret");
    BOOST_TEST((secret.st_mode & 0777U) == 0600U);
}

BOOST_AUTO_TEST_CASE(a_client_key_cannot_be_added_or_removed_twice) {
    const TestFolder folder;
    const Folders folders = open(folder);
    BOOST_TEST(clients_with_keys(folders).value().empty());
    BOOST_TEST(!revoke_key(folders, "alice").value());
    BOOST_TEST(add_key(folders, "bob", {pair_of('b').public_key}).value());
    BOOST_TEST(add_key(folders, "alice", {pair_of('a').public_key}).value());
    BOOST_TEST(!add_key(folders, "alice", {pair_of('c').public_key}).value());
    BOOST_TEST(read_certificate(folder.path() / ".anel/clients/alice.key")->public_key == pair_of('a').public_key);
    BOOST_TEST((clients_with_keys(folders).value() == std::vector<std::string>{"alice", "bob"}));
    BOOST_TEST(revoke_key(folders, "alice").value());
    BOOST_TEST((clients_with_keys(folders).value() == std::vector<std::string>{"bob"}));
}

// Else the ring would serve everybody after a restore or a repair.
BOOST_AUTO_TEST_CASE(keys_survive_a_backup_and_the_creation_of_a_new_ledger) {
    const TestFolder folder;
    const TestFolder copy;
    const auto ledger = must_open(options_for(folder));
    const Folders folders = open(folder);
    const auto pair = server_certificate(folders);
    BOOST_REQUIRE(add_key(folders, "alice", {pair_of('a').public_key}).value());

    const auto copied = backup(folder.path(), copy.path());
    BOOST_REQUIRE_MESSAGE(copied, error_text(copied));
    const auto adopted = repair({.folder = copy.path(), .mode = RepairMode::adopt, .boot = {}});
    BOOST_REQUIRE_MESSAGE(adopted, error_text(adopted));
    BOOST_TEST(adopted->adopted);
    const Folders restored = open(copy);
    BOOST_TEST((clients_with_keys(restored).value() == std::vector<std::string>{"alice"}));
    BOOST_TEST((server_certificate(restored).value() == *pair));
    BOOST_TEST((status_of(copy.path() / ".anel/server.key_secret").st_mode & 0777U) == 0600U);
}

BOOST_AUTO_TEST_SUITE_END()
