// The session table, which has one entry per client id, ordered by the time of its last change.
#include <boost/test/unit_test.hpp>

#include "ring/core/sessions.hpp"
#include "tests/common/seed.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(sessions)

namespace {

SessionEntry at_round(std::uint64_t round) {
    SessionEntry session;
    session.instance = {1};
    session.session_epoch = {1};
    session.last = {round};
    session.sequence = {round};
    session.round = {round};
    session.wall_us = static_cast<WallTime>(round);
    return session;
}

std::vector<std::string> order(const SessionTable& table) {
    std::vector<std::string> names;
    for (const auto& entry : table.by_idleness()) names.push_back(entry.first);
    return names;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_changed_session_becomes_the_most_recently_used) {
    SessionTable table;
    table.change({"a", at_round(1), {}});
    table.change({"b", at_round(2), {}});
    table.change({"c", at_round(3), {}});
    table.change({"a", at_round(4), {}});
    BOOST_TEST(order(table) == (std::vector<std::string>{"b", "c", "a"}), boost::test_tools::per_element());
    BOOST_TEST((*table.find("a") == at_round(4)));
}

BOOST_AUTO_TEST_CASE(only_recent_sessions_that_are_not_ephemeral_count_as_resumable) {
    constexpr WallTime hour = 3'600'000'000;
    SessionTable table;
    const auto use = [&](const std::string& id, WallTime time, bool ephemeral) {
        auto session = at_round(1);
        session.wall_us = time;
        session.is_ephemeral = ephemeral;
        table.change({id, session, {}});
    };
    use("leaked", hour, false);
    use("follower", hour, false);
    use("follower", 30 * hour, false);
    use("job", 30 * hour, true);
    BOOST_TEST(table.resumable_since(0) == 2U);
    BOOST_TEST(table.resumable_since(6 * hour) == 1U);
    table.change({"follower", std::nullopt, {}});
    BOOST_TEST(table.resumable_since(6 * hour) == 0U);
}

BOOST_AUTO_TEST_CASE(deleting_a_session_twice_is_harmless) {
    SessionTable table;
    table.change({"a", at_round(1), {}});
    table.change({"a", std::nullopt, {}});
    table.change({"a", std::nullopt, {}});
    table.change({"never", std::nullopt, {}});
    BOOST_TEST(!table.find("a"));
    BOOST_TEST(table.size() == 0U);
    BOOST_TEST(table.by_idleness().empty());
}

BOOST_AUTO_TEST_CASE(a_reset_replaces_the_table_with_the_snapshot) {
    SessionTable table;
    table.change({"old", at_round(1), {}});
    table.reset({{9}, {9}, 0, {{"x", at_round(2)}, {"z", at_round(3)}, {"y", at_round(4)}}});
    BOOST_TEST(!table.find("old"));
    BOOST_TEST(order(table) == (std::vector<std::string>{"x", "z", "y"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(the_table_matches_a_naive_list_under_random_changes) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    SessionTable table;
    std::vector<std::pair<std::string, SessionEntry>> plain;
    for (std::uint64_t round = 1; round <= 5000; ++round) {
        const auto name = (dice.once_in(4) ? "family/" : "c") + std::to_string(dice.roll(30));
        std::erase_if(plain, [&](const auto& entry) { return entry.first == name; });
        if (dice.once_in(3)) {
            table.change({name, std::nullopt, {}});
        } else {
            table.change({name, at_round(round), {}});
            plain.emplace_back(name, at_round(round));
        }
        BOOST_REQUIRE_EQUAL(table.size(), plain.size());
    }
    BOOST_TEST(std::equal(plain.begin(), plain.end(), table.by_idleness().begin(), table.by_idleness().end()));
    for (const auto& [name, session] : plain) BOOST_TEST((*table.find(name) == session));
}

BOOST_AUTO_TEST_SUITE_END()
