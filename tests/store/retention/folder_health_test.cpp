// What a node reports about its data folder.
#include <boost/test/unit_test.hpp>

#include "store/retention/backup_failures.hpp"
#include "store/retention/folder_health.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(folder_health)

BOOST_AUTO_TEST_CASE(warnings_are_published_with_their_codes_in_a_fixed_order) {
    const TestFolder folder;
    const auto ledger = must_open(options_for(folder));
    const KnownLedger known{folder.path()};
    FolderHealth health{known, [](const OutputSettings&) { return std::vector<std::string>{"another format"}; }};
    BOOST_REQUIRE(record_backup_failure(ledger->folders(), "/first", true, "no space"));
    BOOST_REQUIRE(record_backup_failure(ledger->folders(), "/second", true, "no space"));
    Inventory inventory;
    FolderReport report;
    report.disk = {.size = 1000, .available = 1};
    BOOST_REQUIRE(health.inspect(ledger->folders(), inventory, report));
    report.warn(WarningCode::not_compressed, "cannot compress");
    BOOST_TEST(health.last_report().warnings.empty());

    health.publish(report);
    const auto published = health.last_report();
    using enum WarningCode;
    const std::vector expected{settings, backup_failed, backup_failed, not_compressed, disk_low};
    BOOST_TEST(std::ranges::equal(published.warnings, expected, {}, &Warning::code));
    BOOST_TEST(published.count(backup_failed) == 2);
    BOOST_TEST(published.count(output_changed) == 0);

    health.publish({});
    BOOST_TEST(health.last_report().warnings.empty());
}

BOOST_AUTO_TEST_SUITE_END()
