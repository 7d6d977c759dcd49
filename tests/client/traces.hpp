// Parses and runs trace files: scripted test cases that the C++ and Python client libraries share.
#pragma once

#include <boost/test/unit_test.hpp>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>

#include "common/text/lines.hpp"

namespace anel::client::traces {

using Texts = std::vector<std::string>;
using std::chrono::milliseconds;

inline Texts split(std::string_view text, char separator) {
    Texts parts;
    while (!text.empty()) parts.emplace_back(trimmed(take_until(separator, text)));
    return parts;
}

/// One input from a trace: its positional words and its name=value settings.
struct Step {
    explicit Step(std::string_view text) {
        for (const auto& word : split(text, ' ')) {
            const auto parts = split(word, '=');
            if (parts.size() == 2) named[parts[0]] = parts[1];
            else words.push_back(word);
        }
    }
    [[nodiscard]] std::uint64_t number(std::size_t at) const { return std::stoull(words.at(at)); }
    template <class Number>
    void set(const char* name, Number& value) const {
        if (named.contains(name)) value = static_cast<Number>(std::stoull(named.at(name)));
    }
    Texts words;
    std::map<std::string, std::string> named;
};

/// Runs all traces in a subfolder of tests/traces, and returns the number of cases.
template <class Player>
std::size_t check_traces(const char* folder) {
    std::size_t cases = 0;
    for (const auto& file : std::filesystem::directory_iterator{std::filesystem::path{TRACES} / folder}) {
        if (file.path().extension() != ".trace") continue;
        std::ifstream lines{file.path()};
        std::optional<Player> player;
        int number = 0;
        for (std::string line; ++number, std::getline(lines, line);) {
            if (line.starts_with("case ")) {
                player.emplace(Step{line});
                ++cases;
            } else if (const auto arrow = line.find("->"); !line.starts_with("#") && !line.empty()) {
                const auto wanted = arrow == line.npos ? "" : trimmed(std::string_view{line}.substr(arrow + 2));
                BOOST_TEST_INFO_SCOPE(file.path().filename().string() << ":" << number << ": " << line);
                BOOST_TEST(player.value().play(trimmed(std::string_view{line}.substr(0, arrow))) == wanted);
            }
        }
    }
    return cases;
}

}  // namespace anel::client::traces
