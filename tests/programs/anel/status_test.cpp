// Deriving the ring's health from the status of its nodes.
#include <boost/test/unit_test.hpp>

#include "programs/anel/status/status_view.hpp"

using namespace anel;
using namespace anel::command;
using json = nlohmann::ordered_json;

BOOST_AUTO_TEST_SUITE(status)

namespace {

NodeAnswer node(const char* state, bool taking, std::vector<int> members) {
    return {"a:1",
            parse_status({{"state", state},
                          {"taking_pushes", taking},
                          {"members", members},
                          {"nodes_expected", 3},
                          {"mode", "strict"}}),
            {}};
}
NodeAnswer silent() { return {"b:2", std::nullopt, "no answer"}; }

}  // namespace

BOOST_AUTO_TEST_CASE(the_health_of_the_ring_is_read_from_its_nodes) {
    const auto good = node("operational", true, {0, 1, 2});
    BOOST_TEST((health_of({good, good, good}) == Health::healthy));
    BOOST_TEST((health_of({good}) == Health::healthy));
    BOOST_TEST((health_of({good, silent(), good}) == Health::degraded));
    BOOST_TEST((health_of({node("operational", true, {0, 1})}) == Health::degraded));
    BOOST_TEST((health_of({good, node("seeking", false, {})}) == Health::degraded));
    BOOST_TEST((health_of({node("seeking", false, {}), silent()}) == Health::no_ring));
    BOOST_TEST((health_of({node("operational", true, {1})}) == Health::degraded));
    BOOST_TEST((health_of({silent(), silent()}) == Health::no_answer));
}

BOOST_AUTO_TEST_CASE(nodes_with_different_ledgers_or_in_different_rings_are_not_reported_as_healthy) {
    const auto member = [](const char* ledger, const char* own, const std::vector<std::string>& view) {
        auto answer = node("operational", true, {0, 1, 2});
        answer.status->ledger = ledger;
        answer.status->incarnation = own;
        answer.status->incarnations = view;
        return answer;
    };
    const auto ours = member("1", "a", {"a", "b", "c"});
    BOOST_TEST((health_of({ours, member("1", "b", {"a", "b", "c"})}) == Health::healthy));
    BOOST_TEST((health_of({ours, member("1", "new", {"a", "b", "new"})}) == Health::healthy));
    BOOST_TEST((health_of({ours, member("1", "y", {"x", "y", "z"})}) == Health::degraded));
    BOOST_TEST(two_rings_of({ours, silent(), member("2", "b", {"a", "b", "c"})}).starts_with("two rings"));
}

BOOST_AUTO_TEST_CASE(a_serving_node_is_healthy_even_if_another_is_missing) {
    BOOST_TEST(is_serving(node("operational", true, {0, 1})));
    BOOST_TEST(!is_serving(node("operational", false, {0, 1})));
    BOOST_TEST(!is_serving(silent()));
}

BOOST_AUTO_TEST_CASE(a_warning_marks_the_ring_as_degraded_but_leaves_its_nodes_in_service) {
    auto warning = node("operational", true, {0, 1, 2});
    warning.status->warnings = {"a copy is missing"};
    BOOST_TEST((health_of({warning}) == Health::degraded));
    BOOST_TEST(is_serving(warning));
    const auto table = table_of({warning, warning});
    BOOST_TEST_REQUIRE(table.size() == 6U);
    BOOST_TEST(table[4].starts_with("not protected: "));
    BOOST_TEST(table.back() == "warning: a:1: a copy is missing");
}

BOOST_AUTO_TEST_CASE(a_status_with_missing_fields_or_wrong_types_can_still_be_displayed) {
    const std::vector<NodeAnswer> odd{
        {"a:1", parse_status(json::object()), {}},
        {"b:2", parse_status({{"members", "x"}, {"state", 7}, {"epoch", nullptr}, {"readers", {1}}}), {}}};
    BOOST_TEST((health_of(odd) == Health::no_ring));
    BOOST_TEST(!table_of(odd).empty());
}

BOOST_AUTO_TEST_SUITE_END()
