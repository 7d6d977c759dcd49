// The output of `anel send --sequences`.
#include <boost/test/unit_test.hpp>

#include "programs/anel/send/tally.hpp"

using namespace anel;
using namespace anel::client;

BOOST_AUTO_TEST_SUITE(sequence_lines)

BOOST_AUTO_TEST_CASE(lines_are_printed_in_input_order_even_if_outcomes_arrive_out_of_order) {
    command::Tally tally;
    tally.lists_sequences = true;
    tally.taken(std::vector<std::string_view>{"a"});
    tally.not_taken("b", Refused{});
    tally.taken(std::vector<std::string_view>{"c", "d", "e", "f"});
    tally.settled({{3}, {3}, Refused{}});
    BOOST_TEST(tally.take_lines() == "");
    tally.settled({{1}, {2}, Durable{Sequence{10}, {}}, {{10}, {11}}});
    BOOST_TEST(tally.take_lines() == "10\nrefused\n11\nrefused\n");
    BOOST_TEST(tally.owes_lines());
    tally.settled({{4}, {4}, Durable{}});
    tally.settled({{5}, {5}, Unknown{}});
    BOOST_TEST(tally.take_lines() == "stored\nunknown\n");
    BOOST_TEST(!tally.owes_lines());
}

BOOST_AUTO_TEST_CASE(an_outcome_may_arrive_before_the_push_returns) {
    command::Tally tally;
    tally.settled({{1}, {1}, Unknown{}});
    tally.taken(std::vector<std::string_view>{"a"});
    BOOST_TEST(tally.result().unknown.at(0).text == "a");
}

BOOST_AUTO_TEST_SUITE_END()
