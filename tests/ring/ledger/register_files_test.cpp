// The register, through which nodes that share a folder discover each other.
#include <boost/test/unit_test.hpp>
#include <filesystem>
#include <fstream>

#include "ring/ledger/register_files.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(node_register)

namespace {

struct Registered {
    explicit Registered(const TestFolder& folder, std::optional<NodeId> wanted = std::nullopt) {
        std::filesystem::create_directory(folder.path() / ".anel");
        auto opened = RegisterFiles::open(folder.path());
        BOOST_REQUIRE_MESSAGE(opened, error_text(opened));
        nodes.emplace(std::move(*opened));
        const auto taken = nodes->take_id(wanted);
        BOOST_REQUIRE_MESSAGE(taken, error_text(taken));
        id = *taken;
    }
    void register_node() {
        own = {Incarnation{id.value + 7},
               "127.0.0.1:6000",
               "[::1]:5000",
               "rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7",
               "1.0.0",
               {7, 8}};
        BOOST_REQUIRE(nodes->register_node(own).has_value());
    }
    std::optional<RegisterFiles> nodes;
    NodeId id;
    Registration own;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_node_takes_the_lowest_id_that_no_live_node_has) {
    const TestFolder folder;
    std::optional<Registered> zero{folder};
    const Registered one{folder};
    const Registered two{folder};
    BOOST_TEST(zero->id.value == 0);
    BOOST_TEST(one.id.value == 1);
    BOOST_TEST(two.id.value == 2);
    zero.reset();
    BOOST_TEST(Registered{folder}.id.value == 0);
    BOOST_TEST(Registered(folder, NodeId{63}).id.value == 63);
}

BOOST_AUTO_TEST_CASE(an_entry_with_an_extra_line_from_a_newer_release_is_still_read) {
    const TestFolder folder;
    Registered later{folder};
    Registered looking{folder};
    later.register_node();
    const auto path = folder.path() / ".anel" / "nodes" / "0";
    std::string entry;
    std::getline(std::ifstream{path}, entry, '\0');
    entry.insert(entry.find("\nkey "), "\nspeaks 7 to 8");
    std::ofstream{path} << entry;
    BOOST_TEST((looking.nodes->refresh().at(later.id) == later.own));
}

BOOST_AUTO_TEST_CASE(a_deregistered_node_does_not_reappear_in_the_register) {
    const TestFolder folder;
    Registered seven{folder, NodeId{7}};
    Registered eight{folder, NodeId{8}};
    seven.register_node();
    seven.nodes->deregister();
    seven.register_node();
    BOOST_TEST(eight.nodes->refresh().empty());
    BOOST_TEST(!std::filesystem::exists(folder.path() / ".anel" / "nodes" / "0"));
}

// Regression: two nodes take the same id.
BOOST_AUTO_TEST_CASE(a_node_cannot_register_with_the_id_of_a_live_node) {
    const TestFolder folder;
    const Registered one{folder, NodeId{1}};
    auto twin = RegisterFiles::open(folder.path());
    BOOST_REQUIRE(twin);
    const auto refused = twin->take_id(NodeId{1});
    BOOST_REQUIRE(!refused);
    BOOST_TEST((refused.error().code == ErrorCode::id_taken));
    BOOST_TEST(refused.error().message().starts_with("id = 1: already used by a running or paused node"));
}

// Regression: nodes wait for a dead node, or overlook a new one.
BOOST_AUTO_TEST_CASE(nodes_see_each_other_from_registration_until_they_exit) {
    const TestFolder folder;
    Registered zero{folder};
    std::optional<Registered> one{folder};
    zero.register_node();
    BOOST_TEST((zero.nodes->refresh() == Registrations{{zero.id, zero.own}}));
    one->register_node();
    const Registrations both{{zero.id, zero.own}, {one->id, one->own}};
    BOOST_TEST((zero.nodes->refresh() == both));
    BOOST_TEST((one->nodes->refresh() == both));
    one.reset();
    BOOST_TEST((zero.nodes->refresh() == Registrations{{zero.id, zero.own}}));
    // The next one with this id has said nothing yet, and what is left of the last one is not taken for it.
    one.emplace(folder);
    BOOST_TEST((zero.nodes->refresh() == Registrations{{zero.id, zero.own}}));
    one->register_node();
    one->nodes->deregister();
    BOOST_TEST((zero.nodes->refresh() == Registrations{{zero.id, zero.own}}));
}

BOOST_AUTO_TEST_CASE(live_nodes_recreate_a_deleted_register) {
    const TestFolder folder;
    Registered zero{folder};
    Registered one{folder};
    zero.register_node();
    one.register_node();
    std::filesystem::remove_all(folder.path() / ".anel" / "nodes");
    zero.register_node();
    BOOST_TEST((zero.nodes->refresh() == Registrations{{zero.id, zero.own}}));
    one.register_node();
    const Registrations both{{zero.id, zero.own}, {one.id, one.own}};
    BOOST_TEST((zero.nodes->refresh() == both));
    BOOST_TEST((one.nodes->refresh() == both));
}

BOOST_AUTO_TEST_CASE(an_overwritten_entry_is_restored) {
    const TestFolder folder;
    Registered zero{folder};
    Registered one{folder};
    zero.register_node();
    std::ofstream{folder.path() / ".anel" / "nodes" / "0"} << "of an earlier life";
    BOOST_TEST(one.nodes->refresh().empty());
    zero.register_node();
    BOOST_TEST((one.nodes->refresh() == Registrations{{zero.id, zero.own}}));
}

BOOST_AUTO_TEST_CASE(a_restarted_node_is_discovered_even_if_its_register_file_was_deleted) {
    const TestFolder folder;
    Registered zero{folder};
    std::optional<Registered> one{folder};
    zero.register_node();
    one->register_node();
    BOOST_TEST(zero.nodes->refresh().size() == 2U);
    one.reset();
    std::filesystem::remove(folder.path() / ".anel" / "nodes" / "1");
    one.emplace(folder);
    one->register_node();
    BOOST_TEST((zero.nodes->refresh() == Registrations{{zero.id, zero.own}, {one->id, one->own}}));
}

BOOST_AUTO_TEST_CASE(a_node_is_notified_when_another_registers_and_when_the_register_is_deleted) {
    const TestFolder folder;
    Registered zero{folder};
    zero.register_node();
    (void)zero.nodes->take_changes();
    BOOST_TEST(!zero.nodes->take_changes());
    Registered one{folder};
    one.register_node();
    BOOST_TEST(zero.nodes->take_changes());
    one.nodes->heartbeat();
    BOOST_TEST(!zero.nodes->take_changes());
    std::filesystem::remove_all(folder.path() / ".anel" / "nodes");
    BOOST_TEST(zero.nodes->take_changes());
    zero.register_node();
    (void)zero.nodes->take_changes();
    one.register_node();
    BOOST_TEST(zero.nodes->take_changes());
}

BOOST_AUTO_TEST_CASE(each_heartbeat_is_seen_by_the_other_nodes) {
    const TestFolder folder;
    Registered zero{folder};
    const Registered one{folder};
    for (int beat = 0; beat < 5000; ++beat) {
        const auto before = one.nodes->beats();
        zero.nodes->heartbeat();
        BOOST_REQUIRE(one.nodes->beats() != before);
    }
}

BOOST_AUTO_TEST_SUITE_END()
