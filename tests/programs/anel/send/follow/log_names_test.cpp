// What the sender infers from a log file's name.
#include "programs/anel/send/follow/log_names.hpp"

#include <algorithm>
#include <boost/test/unit_test.hpp>

using namespace anel::command;

BOOST_AUTO_TEST_SUITE(log_names)

BOOST_AUTO_TEST_CASE(a_log_name_matches_its_rotated_names_but_no_other_log) {
    for (const auto* name :
         {"app.log.1", "app.log.01", "app.log.2.gz", "app.1.log", "app.log-20260131", "app.log-20260131.zst",
          "app.log.1769860800", "app-2026-01.log", "app-2026-01-31T12-00-00.000.log.gz"})
        BOOST_TEST(is_rotation_of(name, "app.log"), name);
    for (const auto* name : {"app_8080.log", "app.8080.log", "app-1.log", "app1.log", "app-314159.log", "app.log.old",
                             "app.log.1.xz", "app.log.1.tmp", "20260131-1200-01-app.log"}) {
        BOOST_TEST(!is_rotation_of(name, "app.log"), name);
        BOOST_TEST(looks_related(name, "app.log"), name);
    }
    for (const auto* name : {"app-errors.log", "app.log.lck", "app.log.state", ".app.log.Ab3xYz", "web.log.1", "app"})
        BOOST_TEST(!(is_rotation_of(name, "app.log") || looks_related(name, "app.log")), name);
}

BOOST_AUTO_TEST_CASE(the_suggested_pattern_has_wildcards_only_for_the_digits_of_the_timestamp) {
    BOOST_TEST(pattern_for("5c26-json.log.1", "5c26-json.log") == "5c26-json.log.[0-9]");
    BOOST_TEST(pattern_for("app.12.log.gz", "app.log") == "app.[0-9][0-9].log.gz");
    BOOST_TEST(pattern_for("a*[1].log.1", "a*[1].log") == "a[*][[]1].log.[0-9]");
}

BOOST_AUTO_TEST_CASE(files_with_equal_timestamps_are_ordered_by_name) {
    // Docker calls a log after its container's id.
    for (const std::vector<std::string>& names :
         {std::vector<std::string>{"3f4a91c0-json.log.10", "3f4a91c0-json.log.9", "3f4a91c0-json.log.1",
                                   "3f4a91c0-json.log"},
          {"app.log-20260131", "app.log-20260201"},
          {"app-2026-01-31.9.log", "app-2026-01-31.10.log", "app-2026-02-01.0.log"}}) {
        auto sorted = std::vector(names.rbegin(), names.rend());
        std::ranges::sort(sorted, has_older_name);
        BOOST_TEST(sorted == names, boost::test_tools::per_element());
    }
}

BOOST_AUTO_TEST_SUITE_END()
