// The output formats of `anel read` and `anel export`, and the parsing of their time arguments.
#include "store/export/rows.hpp"

#include <algorithm>
#include <boost/test/unit_test.hpp>

#include "common/text/utc_time.hpp"
#include "ring/core/output_format.hpp"
#include "store/read/erased_text.hpp"

using namespace anel;
using namespace std::string_literals;

BOOST_AUTO_TEST_SUITE(rows)

namespace {

constexpr WallTime noon = 1'798'286'400'000'000;  // 2026-12-26, in UTC

/// The rows for round 2, in which node 1 took these messages of "tea", from sequence 7 on.
std::string rows_of(const std::vector<std::string>& payloads, OutputFormat output, RowFormat format) {
    const auto time = utc_text(noon + 250);
    std::string text;
    for (std::uint64_t at = 0; at < payloads.size(); ++at) {
        append_message(text, output, {{1}, "tea", {3 + at}, {7 + at}, {2}, {9, payloads[at]}, time});
    }
    append_round_end(text, output);
    std::string rows;
    BOOST_REQUIRE(RowWriter{format}.append(rows, {{2}, noon + 250, 0, {7}, payloads.size(), text}));
    return rows;
}

}  // namespace

BOOST_AUTO_TEST_CASE(raw_rows_are_the_bare_payloads_in_both_output_formats) {
    for (const auto output : {OutputFormat::classic, OutputFormat::jsonl}) {
        BOOST_TEST(rows_of({"a\\n\n", "", "\xff\0"s}, output, RowFormat::raw) == "a\\n\n\n\n\xff\0\n"s);
        BOOST_TEST(rows_of({"a\n", ""}, output, RowFormat::nul) == "a\n\0\0"s);
    }
}

BOOST_AUTO_TEST_CASE(json_rows_contain_the_payload_as_text_or_as_base64) {
    BOOST_TEST(rows_of({"C:\\tmp \"x\"", "\xff"}, OutputFormat::classic, RowFormat::json) ==
               R"({"sequence":7,"round":2,"time":"2026-12-26T12:00:00.000250Z","node":1,"message":"C:\\tmp \"x\""})"
               "\n"
               R"({"sequence":8,"round":2,"time":"2026-12-26T12:00:00.000250Z","node":1,"message_base64":"/w=="})"
               "\n");
}

BOOST_AUTO_TEST_CASE(csv_rows_quote_all_text_and_have_a_base64_column) {
    BOOST_TEST(rows_of({"a \"b\",\nc", "", "\xff"}, OutputFormat::classic, RowFormat::csv) ==
               "7,2,2026-12-26T12:00:00.000250Z,1,\"a \"\"b\"\",\nc\",\n"
               "8,2,2026-12-26T12:00:00.000250Z,1,\"\",\n"
               "9,2,2026-12-26T12:00:00.000250Z,1,,/w==\n");
    BOOST_TEST(rows_of({"x"}, OutputFormat::jsonl, RowFormat::csv) ==
               "7,2,2026-12-26T12:00:00.000250Z,1,\"tea\",,3,9,\"x\",\n");
}

BOOST_AUTO_TEST_CASE(an_erased_message_has_no_row_wherever_it_is_in_its_round) {
    const auto whole = rows_of({"a", "b", "c"}, OutputFormat::jsonl, RowFormat::text);
    for (const auto format :
         {RowFormat::raw, RowFormat::printable, RowFormat::json, RowFormat::parsed_json, RowFormat::csv}) {
        for (const auto sequence : {7U, 8U, 9U}) {
            auto text = whole;
            SequenceSet erased;
            erased.add({sequence});
            BOOST_REQUIRE(erase_lines(text, erased) == erased);
            std::string rows;
            BOOST_TEST(RowWriter{format}.append(rows, {{2}, noon, 0, {7}, 3, text}).value() == 2U);
            BOOST_TEST(std::ranges::count(rows, '\n') == 2, rows);
        }
    }
}

BOOST_AUTO_TEST_CASE(the_error_for_an_unparsable_round_names_the_affected_sequences) {
    std::string rows;
    const auto written = RowWriter{RowFormat::raw}.append(rows, {{2}, noon, 0, {7}, 2, "Container 1 \nMensagem: a\n"});
    BOOST_REQUIRE(!written);
    BOOST_TEST(written.error().text.starts_with("sequences 7 to 8 cannot be read"));
    BOOST_TEST(written.error().resume.value == 9U);
}

// Batches are split by counting lines, so a message that spanned an extra line would shift all later ones.
BOOST_AUTO_TEST_CASE(a_raw_line_feed_inside_a_message_is_reported_as_damage) {
    for (const auto output : {OutputFormat::classic, OutputFormat::jsonl}) {
        const auto text = rows_of({"payload"}, output, RowFormat::text);
        std::string rows;
        BOOST_REQUIRE(RowWriter{RowFormat::raw}.append(rows, {{2}, noon, 0, {7}, 1, text}));
        for (std::size_t at = 0; at < text.size(); ++at) {
            const auto damaged = std::string{text}.insert(at, "\n");
            BOOST_TEST(!RowWriter{RowFormat::raw}.append(rows, {{2}, noon, 0, {7}, 1, damaged}), damaged);
        }
    }
}

BOOST_AUTO_TEST_SUITE_END()
