// What a node concludes from the answers of the servers and of the other nodes.
#include "ring/status/outlook.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;

BOOST_AUTO_TEST_SUITE(outlooks)

namespace {

LogCopies with_second(LogCopies::Follower second, std::uint64_t last = 7) {
    return {.wanted = 3, .last = last, .followers = {{"a", false, 0}, std::move(second)}};
}

template <class... Seen>
void see_often(Outlook& outlook, const Seen&... seen) {
    for (unsigned look = 0; look < 3 * Outlook::looks_to_believe; ++look) outlook.saw(seen...);
}

bool says(const Outlook& outlook, const char* words) {
    const auto lines = outlook.troubles();
    return lines.size() == 1 && lines.front().find(words) != std::string::npos;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_copy_is_missing_only_if_that_lasts) {
    Outlook outlook;
    for (unsigned look = 1; look < Outlook::looks_to_believe; ++look) outlook.saw(with_second({"b", true, 0}));
    BOOST_TEST(outlook.troubles().empty());
    outlook.saw(with_second({"b", true, 0}));
    BOOST_TEST(says(outlook, "The server b is away"));
    BOOST_TEST(outlook.copies() == 2U);
    outlook.saw(with_second({"b", false, 0}));
    BOOST_TEST(outlook.troubles().empty());
    BOOST_TEST(outlook.copies() == 3U);
}

BOOST_AUTO_TEST_CASE(a_copy_may_lack_a_few_entries_only_while_the_log_grows) {
    Outlook outlook;
    for (std::uint64_t last = 1; last < 10; ++last) outlook.saw(with_second({"b", false, 2}, last));
    BOOST_TEST(outlook.troubles().empty());
    see_often(outlook, with_second({"b", false, 2}));
    BOOST_TEST(says(outlook, "The server b is behind"));
}

BOOST_AUTO_TEST_CASE(a_removed_server_is_a_missing_copy) {
    Outlook outlook;
    outlook.saw(LogCopies{.wanted = 3, .last = 1, .followers = {{"a", false, 0}}});
    BOOST_TEST(says(outlook, "was removed"));
}

BOOST_AUTO_TEST_CASE(a_leader_that_hears_no_follower_is_no_better_than_no_answer) {
    const LogCopies alone{.wanted = 3, .last = 1, .followers = {{"a", true, 0}, {"b", true, 0}}};
    for (const auto& answer : {std::optional{alone}, std::optional<LogCopies>{}}) {
        Outlook outlook;
        outlook.saw(answer);
        BOOST_TEST(outlook.is_in_touch());
        see_often(outlook, answer);
        BOOST_TEST(!outlook.is_in_touch());
        BOOST_TEST(says(outlook, "no majority"));
    }
}

BOOST_AUTO_TEST_CASE(links_are_blamed_only_if_all_nodes_reach_each_other) {
    using Outsiders = std::map<NodeId, Outlook::Outsider>;
    const std::string own = "10.0.0.1:6";
    Outlook outlook;
    see_often(outlook, Outsiders{{NodeId{2}, {"10.0.2.15:6", false, true}}}, own, true);
    BOOST_TEST(says(outlook, "node 2 runs, but cannot be reached at 10.0.2.15:6"));
    see_often(outlook, Outsiders{{NodeId{2}, {"10.0.0.3:6", true, false}}}, own, true);
    BOOST_TEST(says(outlook, "cannot reach this one at 10.0.0.1:6"));
    see_often(outlook, Outsiders{{NodeId{2}, {"10.0.0.3:6", true, true}}}, own, true);
    BOOST_TEST(says(outlook, "ANEL_LINK_PORTS"));
    outlook.saw(Outsiders{}, own, false);
    BOOST_TEST(outlook.troubles().empty());
}

BOOST_AUTO_TEST_SUITE_END()
