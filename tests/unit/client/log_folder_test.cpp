// The order of a log's files that were made and written within one tick of the file system's clock.
#include "ring/command/send/log_folder.hpp"

#include <algorithm>
#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(rotated_in_one_tick)

namespace {

/// @param expected  the oldest first, and the live one last
void check_order(const std::vector<std::string>& expected) {
    using anel::command::Kinship;
    auto listed = expected;
    std::ranges::sort(listed);
    do {
        std::vector<anel::command::LogFile> files;
        for (const auto& name : listed)
            files.push_back({name, name == expected.back() ? Kinship::live : Kinship::rotated});
        sort_by_age(files, expected.back());
        std::vector<std::string> sorted;
        for (const auto& file : files) sorted.push_back(file.name);
        BOOST_TEST(sorted == expected, boost::test_tools::per_element());
    } while (std::ranges::next_permutation(listed).found);
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_higher_number_is_older_whatever_digits_the_name_of_the_log_has) {
    // Docker calls a log after its container's id.
    for (const std::string log : {"app.log", "3f4a91c07b52e688-json.log", "run-20260131.log"}) {
        check_order({log + ".10", log + ".9", log + ".1", log});
    }
}

BOOST_AUTO_TEST_CASE(a_lower_date_is_older_and_so_is_a_lower_count_after_it) {
    check_order({"app.log-20260131", "app.log-20260201", "app.log"});
    check_order({"app-2026-01-31.9.log", "app-2026-01-31.10.log", "app-2026-02-01.0.log", "app.log"});
    check_order({"app-2026-01.0.log", "app-2026-01.1.log", "app.log"});
}

BOOST_AUTO_TEST_SUITE_END()
