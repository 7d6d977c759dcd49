// The output of `anel send --sequences`.
#include "client/tools/send/sequence_lines.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;
using namespace anel::client;

BOOST_AUTO_TEST_SUITE(sequence_lines)

BOOST_AUTO_TEST_CASE(lines_are_printed_in_input_order_even_if_outcomes_arrive_out_of_order) {
    command::SequenceLines lines;
    lines.taken({{1}, {1}});
    lines.not_taken();
    lines.taken({{2}, {5}});
    lines.settled({{3}, {3}, Refused{}});
    BOOST_TEST(lines.take() == "");
    lines.settled({{1}, {2}, Durable{Sequence{10}, {}}, {{10}, {11}}});
    BOOST_TEST(lines.take() == "10\nrefused\n11\nrefused\n");
    BOOST_TEST(lines.waits());
    lines.settled({{4}, {4}, Durable{}});
    lines.settled({{5}, {5}, Unknown{}});
    BOOST_TEST(lines.take() == "stored\nunknown\n");
    BOOST_TEST(!lines.waits());
}

BOOST_AUTO_TEST_SUITE_END()
