// The commands read what a node writes about itself.
#include <boost/test/unit_test.hpp>

#include "programs/shared/reported_status.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(reported_status)

BOOST_AUTO_TEST_CASE(a_status_is_read_back_as_it_was_written) {
    ReportedStatus written;
    written.coordinator = 2;
    written.readers = {{.name = "billing", .sequence = 7, .behind = 1, .backup = "/backup"}};
    written.settings = {{"summary", "no retention limit"}};
    written.copies = 3;
    const auto read = parse_status(as_json(written));
    BOOST_TEST(as_json(read).dump() == as_json(written).dump());
    BOOST_TEST((read.coordinator == 2U));
    BOOST_TEST((read.readers.at(0).backup == "/backup"));
    BOOST_TEST((read.settings_summary() == "no retention limit"));
    BOOST_TEST(read.is_replicated());
}

BOOST_AUTO_TEST_CASE(unset_fields_are_null_except_for_those_of_a_ring_on_several_machines) {
    const auto json = as_json(ReportedStatus{});
    BOOST_TEST(json.at("coordinator").is_null());
    for (const auto* key : {"folder_round", "copies", "copies_wanted", "unreached"}) BOOST_TEST(!json.contains(key));
}

BOOST_AUTO_TEST_SUITE_END()
