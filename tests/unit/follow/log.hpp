// A log whose lines are numbered, so that a test only says what its writer does to the files.
#pragma once

#include "tests/unit/follow/world.hpp"

namespace anel::testing {

struct Log : FollowWorld {
    std::vector<std::string> expected;
    int count = 0;

    /// New lines, which are expected in the ledger.
    std::string lines(int more) {
        std::string text;
        for (; more > 0; --more) text += expected.emplace_back(fmt::format("line {}", ++count)) + "\n";
        return text;
    }
    std::string header() { return expected.emplace_back("time,text") + "\n"; }
    /// The lines of this text are expected, perhaps once more.
    std::string expect(const std::string& text) {
        for (std::string_view rest = text; !rest.empty();) expected.emplace_back(take_until('\n', rest));
        return text;
    }
    /// A log of ten lines that were sent.
    void begin(const std::vector<std::string>& names = {"app.log"}, const std::string& file = "app.log") {
        append(file, lines(10));
        start(names);
        run();
    }
    void shift() {
        for (int number = 9; number > 0; --number) {
            if (const auto name = fmt::format("app.log.{}", number); has(name))
                rename(name, fmt::format("app.log.{}", number + 1));
        }
        rename("app.log", "app.log.1");
    }
    void compress(const std::string& name) {
        append(name + ".gz", gzip_of(read(name)));
        remove(name);
    }
    /// Sends the rest, and checks the ledger and the number of warnings of each kind.
    void end(std::size_t losses = 0, std::size_t repeats = 0) {
        if (!runs()) start();
        BOOST_TEST_CONTEXT(said) BOOST_TEST(stop() == "");
        BOOST_TEST_CONTEXT(said) {
            BOOST_TEST(ledger == expected, boost::test_tools::per_element());
            BOOST_TEST(times_said("possible loss") == losses);
            BOOST_TEST(times_said("starts with the same data as") == repeats);
        }
    }
};

}  // namespace anel::testing
