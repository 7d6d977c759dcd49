// No CSV cell can become a formula, and programs can recover the exact bytes.
#include "store/export/csv_cell.hpp"

#include <boost/test/unit_test.hpp>
#include <random>
#include <regex>

#include "common/text/base64.hpp"

BOOST_AUTO_TEST_SUITE(csv_cell)

namespace {

using namespace std::string_literals;

std::string cells_of(std::string_view bytes) {
    std::string row;
    anel::append_csv_cells(row, bytes);
    return row;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_formula_gets_an_apostrophe_and_its_bytes_in_base64) {
    for (const auto& text : {"=1+1"s, "+55 11 5555"s, "-1+1"s, "@SUM(1)"s, "\tx"s, "\rx"s, "\0x"s, " =1"s, "-"s,
                             "-inf"s, "-5 apples"s, "\uff1d1"s}) {
        BOOST_TEST(cells_of(text) == "\"'" + text + "\"," + anel::to_base64(text));
    }
}

BOOST_AUTO_TEST_CASE(numbers_and_ordinary_text_stay_as_they_are) {
    for (const std::string text : {"-5", "-1.5", "-2e-3", "7", "a=1", "a; b", "1-2", "'quoted", "a\n\tb", "a;-5", ""})
        BOOST_TEST(cells_of(text) == '"' + text + "\",");
}

BOOST_AUTO_TEST_CASE(a_spreadsheet_that_splits_at_semicolons_finds_no_formula_either) {
    BOOST_TEST(cells_of("a;=1\n\"@b") == "\"a;'=1\n'\"\"@b\"," + anel::to_base64("a;=1\n\"@b"));
}

BOOST_AUTO_TEST_CASE(base64_that_begins_with_a_plus_gets_an_apostrophe) { BOOST_TEST(cells_of("\xf8xy") == ",'+Hh5"); }

BOOST_AUTO_TEST_CASE(any_bytes_can_be_recovered_and_begin_no_formula) {
    std::mt19937_64 random{1};
    const auto alphabet = "=+-@;,\t\r\n\"' a\0\xf8"s;
    const std::regex formula{R"((^,?|[;\t\r\n])[ "]*[-=+@])"};
    for (int turn = 0; turn < 5000; ++turn) {
        std::string bytes(random() % (turn % 10 == 0 ? 50 : 7), ' ');
        for (auto& byte : bytes) byte = alphabet[random() % alphabet.size()];
        const auto row = cells_of(bytes);
        BOOST_TEST(!std::regex_search(row, formula), row);
        const auto encoded = row.substr(row.rfind(',') + 1);
        if (!encoded.empty()) BOOST_TEST(encoded.substr(encoded.starts_with('\'') ? 1 : 0) == anel::to_base64(bytes));
        else BOOST_TEST(std::regex_replace(row.substr(1, row.size() - 3), std::regex{"\"\""}, "\"") == bytes);
    }
}

BOOST_AUTO_TEST_CASE(an_exact_cell_begins_no_formula_and_gives_its_bytes_back) {
    std::mt19937_64 random{1};
    const std::vector<std::string> parts{"=",  "-", "@", ";", ",",   "\t",   "\r",     "\n",
                                         "\"", "'", " ", "a", "\0"s, "\xf8", "base64:"};
    const std::regex formula{R"((^|[;\t\r\n])[ "]*[-=+@])"};
    for (int turn = 0; turn < 5000; ++turn) {
        std::string bytes;
        for (auto left = random() % 7; left > 0; --left) bytes += parts[random() % parts.size()];
        std::string row;
        anel::append_exact_cell(row, bytes);
        BOOST_TEST(!std::regex_search(row, formula), row);
        row += ",next";
        std::string_view rest = row;
        BOOST_TEST(anel::take_exact_cell(rest).value() == bytes);
        BOOST_TEST(rest == ",next");
    }
}

BOOST_AUTO_TEST_SUITE_END()
