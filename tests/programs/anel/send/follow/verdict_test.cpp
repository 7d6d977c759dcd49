// Checks classify() against the table in docs/internals/following-logs.md, row by row.
#include "programs/anel/send/follow/origin.hpp"

#include <array>
#include <boost/test/unit_test.hpp>
#include <format>
#include <fstream>
#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(verdicts)

namespace {

using anel::command::MatchFacts;
using anel::command::Verdict;

struct Row {
    const char* path;
    const char* condition;
    Verdict verdict;
    std::vector<MatchFacts> examples;
};

std::vector<Row> table() {
    using enum anel::command::Length;
    return {
        {"any",
         "No known file qualifies as the original.",
         Verdict::new_file,
         {{.has_original = false, .may_be_growing = true}}},
        {"any",
         "None of the original is stored yet, or the file is longer and the original is still being sent.",
         Verdict::wait,
         {{.original_is_unsent = true},
          {.length = longer, .original_is_being_sent = true, .original_may_have_rest = true}}},
        {"any",
         "The file is longer, but the extra data may be a partial line in the original.",
         Verdict::wait,
         {{.length = longer, .original_may_have_rest = true}}},
        {"any",
         "The file is uncompressed, has no extra data, and changed within the last second.",
         Verdict::wait,
         {{.may_be_growing = true}, {.length = shorter, .contents_differ = true, .may_be_growing = true}}},
        {"any",
         "The contents differ, or can no longer be compared.",
         Verdict::new_file,
         {{.contents_differ = true},
          {.length = longer, .contents_differ = true, .has_same_path = true, .shares_many_lines = true}}},
        {"same",
         "An incomplete copy has already been accepted as the continuation.",
         Verdict::new_file,
         {{.length = longer, .has_same_path = true, .shares_many_lines = true, .original_is_continued = true}}},
        {"same",
         "The file is longer, and shares more than eight lines with the original.",
         Verdict::continuation,
         {{.length = longer,
           .has_same_path = true,
           .shares_many_lines = true,
           .may_be_growing = true,
           .original_is_finished = true}}},
        {"same",
         "The file has no extra data, and either its mtime is unchanged or more than 64 KiB were sent.",
         Verdict::duplicate,
         {{.has_same_path = true, .has_same_mtime = true},
          {.length = shorter, .has_same_path = true, .original_is_large = true}}},
        {"same",
         "None of the above applies.",
         Verdict::new_file,
         {{.has_same_path = true, .shares_many_lines = true},
          {.length = longer, .has_same_path = true, .has_same_mtime = true, .original_is_large = true}}},
        {"different",
         "The file is longer, shares at most eight lines, and resembles another known file more closely.",
         Verdict::new_file,
         {{.length = longer, .resembles_another = true}}},
        {"different",
         "The file is longer, and the original is finished or is itself a duplicate.",
         Verdict::new_file,
         {{.length = longer, .shares_many_lines = true, .original_is_finished = true}}},
        {"different",
         "The file is longer, and the original was deleted, was truncated, or is compressed.",
         Verdict::continuation,
         {{.length = longer},
          {.length = longer, .shares_many_lines = true, .resembles_another = true},
          {.length = longer, .original_exists = true, .original_is_archive = true}}},
        {"different",
         "The file is longer, and the original still exists.",
         Verdict::new_file,
         {{.length = longer, .shares_many_lines = true, .original_exists = true}}},
        {"different",
         "The file matches a pattern and has at most eight lines, and both files exist uncompressed.",
         Verdict::new_file,
         {{.matches_pattern = true, .original_exists = true}}},
        {"different",
         "None of the above applies.",
         Verdict::duplicate,
         {{.length = shorter, .original_exists = true, .original_is_being_sent = true},
          {.matches_pattern = true, .original_is_finished = true},
          {.shares_many_lines = true, .matches_pattern = true, .original_exists = true},
          {.is_archive = true, .matches_pattern = true, .may_be_growing = true, .original_exists = true}}},
    };
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_example_is_classified_by_the_rule_that_it_illustrates) {
    int rule = 0;
    for (const auto& row : table()) {
        BOOST_TEST_INFO_SCOPE(row.condition);
        for (auto facts : row.examples) {
            BOOST_TEST(static_cast<int>(classify(facts).rule) == rule);
            BOOST_TEST((classify(facts).verdict == row.verdict));
            // Different contents never cause a skip, and never affect whether the file waits.
            facts.contents_differ = true;
            BOOST_TEST((classify(facts).verdict == (row.verdict == Verdict::wait ? Verdict::wait : Verdict::new_file)));
        }
        ++rule;
    }
    BOOST_TEST(rule == static_cast<int>(anel::command::MatchRule::copy) + 1);
}

BOOST_AUTO_TEST_CASE(the_documentation_lists_the_same_rules_as_the_code) {
    constexpr std::array labels{"new", "continuation", "duplicate", "wait"};
    std::ifstream page{ANEL_DOCS "/internals/following-logs.md"};
    std::string line;
    while (line != "| path | condition | result |") BOOST_REQUIRE(std::getline(page, line));
    std::getline(page, line);
    for (const auto& row : table()) {
        std::getline(page, line);
        const auto* label = labels.at(static_cast<std::size_t>(row.verdict));
        BOOST_TEST(line == std::format("| {} | {} | {} |", row.path, row.condition, label));
    }
    std::getline(page, line);
    BOOST_TEST(line.empty());
}

BOOST_AUTO_TEST_SUITE_END()
