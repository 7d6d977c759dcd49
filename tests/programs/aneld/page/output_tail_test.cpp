// Reading the last lines of the output for the status page.
#include <boost/test/unit_test.hpp>
#include <fstream>

#include "programs/aneld/page/output_tail.hpp"
#include "tests/support/temporary_folder.hpp"

using namespace anel;

namespace {

struct TailedFile {
    TailedFile() { write(""); }
    void write(const std::string& text) const { std::ofstream{path, std::ios::binary} << text; }
    testing::TemporaryFolder folder{"tail"};
    std::string path = (folder.path() / "output.txt").string();
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(output_tail, TailedFile)

BOOST_AUTO_TEST_CASE(a_missing_or_empty_file_has_no_lines) {
    BOOST_TEST(read_output_tail("/nowhere/output.txt", 5).bytes == 0U);
    BOOST_TEST(read_output_tail(path, 5).lines.empty());
}

BOOST_AUTO_TEST_CASE(the_tail_has_the_last_complete_lines_and_no_partial_line) {
    write("one\ntwo\nthree\nbeing writ");
    const auto tail = read_output_tail(path, 2);
    BOOST_TEST(tail.lines == (std::vector<std::string>{"two", "three"}), boost::test_tools::per_element());
    BOOST_TEST(tail.bytes == 24U);
    BOOST_TEST(read_output_tail(path, 9).lines.front() == "one");
}

BOOST_AUTO_TEST_CASE(only_the_end_of_a_large_output_file_is_read) {
    write("first\n" + std::string(2'000'000, 'x') + "\nshort\n" + "a" + [] {
        std::string text;
        for (int count = 0; count < 500; ++count) text += "\u00e9";
        return text;
    }() + "\n");
    const auto tail = read_output_tail(path, 9);
    BOOST_REQUIRE(tail.lines.size() == 3U);
    BOOST_TEST(tail.lines[0] == "\u2026" + std::string(397, 'x') + "\u2026");
    BOOST_TEST(tail.lines[1] == "short");
    BOOST_TEST(tail.lines[2].size() <= 403U);
    BOOST_TEST(tail.lines[2].ends_with("\u00e9\u2026"));
}

BOOST_AUTO_TEST_CASE(a_long_line_is_shortened_and_does_not_hide_earlier_ones) {
    write("one\nbegin" + std::string(24'000, 'x') + "\n");
    const std::vector<std::string> expected{"one", "begin" + std::string(395, 'x') + "\u2026"};
    BOOST_TEST(read_output_tail(path, 9).lines == expected, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_SUITE_END()
