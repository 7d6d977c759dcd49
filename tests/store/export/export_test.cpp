// The output folder of `anel export`, where a file gets its final name only once it is complete.
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <iterator>

#include "common/base/try.hpp"
#include "store/export/export_folder.hpp"
#include "tests/support/sync_hooks.hpp"
#include "tests/support/temporary_folder.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(export_folder)

namespace {

struct ExportFixture {
    [[nodiscard]] std::filesystem::path target() const { return path / "rows"; }
    [[nodiscard]] std::string read(const std::string& name) const {
        std::ifstream file{target() / name};
        return {std::istreambuf_iterator<char>{file}, {}};
    }
    testing::TemporaryFolder temporary{"export"};
    std::filesystem::path path = temporary.path();
};

RowMaker rows(std::string text, bool is_whole = true) {
    return [=](const auto& take) -> ReadResult<void> {
        ANEL_TRY(take(text));
        if (!is_whole) return read_failure(ReadFault::damaged, "torn");
        return {};
    };
}

}  // namespace

BOOST_AUTO_TEST_CASE(an_exported_file_gets_its_name_only_when_it_is_complete) {
    const ExportFixture places;
    const auto target = ExportFolder::open(places.target(), RowFormat::csv);
    BOOST_REQUIRE(target.has_value());
    std::ofstream{places.target() / ".export.0123456789abcdef.new"} << "what a killed export left behind";
    BOOST_TEST(!target->has(1));
    BOOST_REQUIRE(target->add(1, rows("one\n")));
    BOOST_TEST(target->has(1));
    BOOST_TEST(places.read("output.000001.csv") == "one\n");
    BOOST_TEST(target->add(2, rows("two\n", false)).error().text == "torn");
    BOOST_TEST(target->newest().value() == 1U);
    BOOST_TEST(std::distance(std::filesystem::directory_iterator{places.target()}, {}) == 1);
}

BOOST_AUTO_TEST_CASE(a_line_in_an_exported_file_is_found_at_any_offset) {
    const ExportFixture places;
    const auto target = ExportFolder::open(places.target(), RowFormat::json);
    for (const std::size_t bytes : {0U, 1024U * 1024 - 3, 3U * 1024 * 1024}) {
        BOOST_REQUIRE(target && target->add(1, rows("one\ntwo," + std::string(bytes, 'x') + "\n")));
        BOOST_TEST((target->has_line(1, "one").value() && target->has_line(1, "two,").value()));
        BOOST_TEST(!target->has_line(1, "wo,").value());
    }
}

BOOST_AUTO_TEST_CASE(only_one_process_at_a_time_can_export_to_a_folder) {
    const ExportFixture places;
    {
        const auto first = ExportFolder::open(places.target(), RowFormat::csv);
        BOOST_REQUIRE(first.has_value());
        const auto second = ExportFolder::open(places.target(), RowFormat::csv);
        BOOST_REQUIRE(!second.has_value());
        BOOST_TEST(second.error().message().find("another anel export is using this folder") != std::string::npos);
    }
    BOOST_TEST(ExportFolder::open(places.target(), RowFormat::csv).has_value());
    BOOST_TEST((ExportFolder::open(places.path / "no" / "folder", RowFormat::csv).error().code ==
                ErrorCode::bad_configuration));
}

BOOST_AUTO_TEST_CASE(a_new_target_folder_survives_a_power_cut) {
    const ExportFixture places;
    test_disk::synced.clear();
    BOOST_REQUIRE(ExportFolder::open(places.target(), RowFormat::csv));
    BOOST_TEST((test_disk::synced == std::vector{places.path}));
}

BOOST_AUTO_TEST_SUITE_END()
