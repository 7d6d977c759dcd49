// Only complete lines are sent, even from files that have partial lines or holes, or are memory-mapped.
#include <format>

#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(whole_lines, NumberedLog)

BOOST_AUTO_TEST_CASE(a_partial_line_is_held_back_until_it_is_complete) {
    begin();
    append("app.log", "half");
    run();
    shift();
    append("app.log.1", " and rest\n");
    expected.emplace_back("half and rest");
    end();
}

BOOST_AUTO_TEST_CASE(the_timeouts_for_partial_lines_in_several_files_run_concurrently) {
    begin();
    stop();
    for (int file = 0; file < 6; ++file) {
        append("app.log", expected.emplace_back(std::format("half {}", file)));
        shift();
        append("app.log", expected.emplace_back(std::format("rest {}", file)) + "\n");
    }
    start();
    run(1500ms);
    BOOST_TEST(ledger.size() == expected.size());
    BOOST_TEST(count_warnings("is cut") == 6U);
    end();
}

BOOST_AUTO_TEST_CASE(the_zeros_in_a_file_hole_are_never_sent) {
    append("app.log", "");
    truncate("app.log", 3'000'000);
    append("app.log", lines(4));
    append("app.log", expected.emplace_back(std::string{"a\0b", 3}) + "\n");
    start({"app.log"});
    BOOST_REQUIRE(step());
    kill(2);
    end();
}

BOOST_AUTO_TEST_CASE(a_hole_is_not_sent_as_empty_messages_if_the_delimiter_is_nul) {
    options.split_at_nul = true;
    append("app.log", std::string(70'000, '\0') + std::string{"a\0\0b\0", 5} + std::string(100, '\0'));
    expected = {"a", "", "b"};
    start({"app.log"});
    end();
}

BOOST_AUTO_TEST_CASE(a_memory_mapped_log_is_followed_across_restarts_of_its_writer) {
    append("app.log", "");
    truncate("app.log", 4'000'000);
    start({"app.log"});
    std::uint64_t at = 0;
    const auto write = [&](const std::string& text) {
        write_at("app.log", std::exchange(at, at + text.size()), text);
        run(1500ms);
    };
    write(lines(2));
    write(lines(2));
    write(expected.emplace_back("killed in the midd"));
    BOOST_TEST(ledger.size() == 4U);
    truncate("app.log", 8'000'000);
    at = 4'000'000;
    write(lines(2));
    truncate("app.log", at);
    end();
}

BOOST_AUTO_TEST_SUITE_END()
