// Where the parts of a request end, and its fingerprint, never change, or a retry after an upgrade would lose events.
#include <boost/test/unit_test.hpp>

#include "common/hash/sha256.hpp"
#include "programs/anel/gateway/body.hpp"

namespace anel::command {
namespace {

constexpr std::size_t part_size = 2 * ((1U << 20U) - piece_mark_bytes_max);

std::vector<std::vector<std::string>> parts_of_lines(const std::string& text) {
    auto body = Body::parse(text, {.split = BodyFormat::Split::lines, .key_source = {"key"}}, 1U << 26U).value();
    BOOST_TEST(body.fingerprint() == "lines" + hash_bytes(sha256({"0 0\n", text})));
    std::vector<std::vector<std::string>> parts;
    while (!body.is_taken()) {
        const auto batch = body.take(1U << 20U).value();
        parts.emplace_back(batch.messages.begin(), batch.messages.end());
        body.stored_as(batch.messages.size());
    }
    return parts;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_mark_and_carriage_returns_still_count_for_the_end_of_a_part) {
    const std::string half(part_size / 2 - 3, 'x');  // with the mark and two CRs, one byte is left
    const auto parts = parts_of_lines("\xef\xbb\xbf" + half + "\r\n" + half + "\r\na\r\n");
    BOOST_TEST((parts == std::vector<std::vector<std::string>>{{half, half}, {"a"}}));
}

BOOST_AUTO_TEST_CASE(the_parts_of_a_long_line_end_where_those_of_its_raw_bytes_do) {
    const auto parts = parts_of_lines("\xef\xbb\xbf" + std::string(part_size - 3, 'x') + "\r\nnext\r\n");
    BOOST_REQUIRE(parts.size() == 3U);
    const auto text_of = [](const std::string& piece) { return piece.substr(piece.find(']') + 2); };
    BOOST_TEST((text_of(parts[0][0]) + text_of(parts[0][1]) == std::string(part_size - 3, 'x')));
    BOOST_TEST(parts[1].at(0).ends_with(">end] "));
    BOOST_TEST(parts[2].at(0) == "next");
}

}  // namespace anel::command
