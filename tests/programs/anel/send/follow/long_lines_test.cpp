// Lines that exceed the message size limit are sent in marked pieces.
#include "common/text/pieces.hpp"

#include <map>

#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;

namespace {

/// Joins pieces as a reader would. Every piece must find the one before it.
std::vector<std::string> joined_lines(const std::vector<std::string>& messages) {
    std::vector<std::string> lines;
    std::map<std::string_view, std::string> begun;
    for (std::string_view text : messages) {
        if (!imitates_piece(text)) {
            lines.emplace_back(text);
            continue;
        }
        text.remove_prefix(piece_mark_prefix.size());
        const auto before = take_until('>', text);
        const auto after = take_until(']', text);
        auto line = (before == "start" ? "" : begun.at(before)) + std::string{text.substr(1)};
        if (after == "end") lines.push_back(std::move(line));
        else begun[after] = std::move(line);
    }
    return lines;
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(long_lines, NumberedLog)

BOOST_AUTO_TEST_CASE(split_lines_can_be_reassembled_even_if_the_sender_is_killed_repeatedly) {
    options.with_filename = true;
    piece_bytes = 1024;
    for (const char letter : {'a', 'b'}) {
        const auto name = std::string{letter} + ".log";
        append(name, std::string(4000, letter) + "\n");
        expected.push_back(path(name).string() + ":" + std::string(4000, letter));
    }
    for (int runs = 0; runs < 5; ++runs) {
        start({"*.log"});
        for (const auto before = ledger.size(); ledger.size() == before && step();) ack();
        kill();
    }
    start();
    stop();
    for (const auto& message : ledger) BOOST_TEST((imitates_piece(message) && message.size() <= piece_bytes));
    auto lines = joined_lines(ledger);
    std::ranges::sort(lines);
    BOOST_TEST((lines == expected));
}

BOOST_AUTO_TEST_CASE(a_split_line_can_be_reassembled_with_a_nul_byte_at_the_split) {
    piece_bytes = 1024;
    for (std::size_t at = 970; at < 985; ++at) {
        append("app.log", expected.emplace_back(std::string(1500, 'x')).replace(at, 1, 1, '\0') + "\n");
    }
    start({"app.log"});
    stop();
    BOOST_TEST((joined_lines(ledger) == expected));
}

BOOST_AUTO_TEST_CASE(the_file_name_prefix_counts_toward_the_message_size_limit) {
    options.with_filename = true;
    const auto prefix = path("app.log").string() + ":";
    piece_bytes = 3'000'000 + prefix.size();
    for (const std::size_t bytes : {3'000'000U, 3'000'001U}) {
        append("app.log", std::string(bytes, 'x') + "\n");
        expected.push_back(prefix + std::string(bytes, 'x'));
    }
    start({"*.log"});
    stop();
    BOOST_TEST(ledger.size() == 3U);
    BOOST_TEST((joined_lines(ledger) == expected));
}

BOOST_AUTO_TEST_SUITE_END()
