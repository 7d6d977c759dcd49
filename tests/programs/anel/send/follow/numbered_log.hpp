// A log file with numbered lines, so that a test only has to describe what the writer does to the files.
#pragma once

#include <format>

#include "tests/programs/anel/send/follow/follow_fixture.hpp"

namespace anel::testing {

struct NumberedLog : FollowFixture {
    std::vector<std::string> expected;
    int count = 0;

    /// Generates new lines, and expects them to reach the ledger.
    std::string lines(int more) {
        std::string text;
        for (; more > 0; --more) text += expected.emplace_back(std::format("line {}", ++count)) + "\n";
        return text;
    }
    std::string header() { return expected.emplace_back("time,text") + "\n"; }
    /// Expects the lines of this text in the ledger, even if they have already been sent once.
    std::string expect(const std::string& text) {
        for (std::string_view rest = text; !rest.empty();) expected.emplace_back(take_until('\n', rest));
        return text;
    }
    /// Creates a log with ten lines, and sends them.
    void begin(const std::vector<std::string>& names = {"app.log"}, const std::string& file = "app.log") {
        append(file, lines(10));
        start(names);
        run();
    }
    void shift() {
        for (int number = 9; number > 0; --number) {
            if (const auto name = std::format("app.log.{}", number); has(name))
                rename(name, std::format("app.log.{}", number + 1));
        }
        rename("app.log", "app.log.1");
    }
    void compress(const std::string& name) {
        append(name + ".gz", gzip_of(read(name)));
        remove(name);
    }
    /// Sends the remaining lines, then checks the ledger and the number of warnings of each kind.
    void end(std::size_t losses = 0, std::size_t repeats = 0) {
        if (!is_running()) start();
        BOOST_TEST_CONTEXT(warning_text) BOOST_TEST(stop() == "");
        BOOST_TEST_CONTEXT(warning_text) {
            BOOST_TEST(ledger == expected, boost::test_tools::per_element());
            BOOST_TEST(count_warnings("possible loss") == losses);
            BOOST_TEST(count_warnings("starts with the same data as") == repeats);
        }
    }
};

}  // namespace anel::testing
