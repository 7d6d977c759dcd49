// The feed's requests and responses survive encoding and decoding, and invalid ones are rejected.
#include <boost/test/unit_test.hpp>
#include <limits>

#include "common/protocol/feed_protocol.hpp"
#include "tests/common/seed.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(feed_codec)

namespace {

constexpr std::uint64_t largest = std::numeric_limits<std::int64_t>::max();

Bytes with_byte(Bytes bytes, std::size_t at, unsigned value) {
    bytes[at] = static_cast<std::byte>(value);
    return bytes;
}

const FeedRequest some_read = FeedRead{{{0xabc}, {1000}, 5}, 70'000};
const FeedAnswer some_batch = ReadBatch{{{{3}, 99, 5, {7}, 1, "abc"}}, {{0xabc}, {7}, 5}, {10}};

}  // namespace

BOOST_AUTO_TEST_CASE(a_request_round_trips) {
    for (const FeedRequest& request :
         {FeedRequest{FeedRead{}}, some_read, FeedRequest{FeedRead{{}, 1, false, BatchForm::rows}},
          FeedRequest{FeedRead{{}, 1, false, BatchForm::columns}}, FeedRequest{Search{-1, 2, largest}},
          FeedRequest{CommitCursor{"a"}}, FeedRequest{CommitCursor{"b", Cursor{{1}, {2}, 3}, true}},
          FeedRequest{FeedRead{{{UINT64_MAX}, {largest}, UINT64_MAX}, UINT64_MAX}}}) {
        const auto read = decode_feed_request(encode(request));
        BOOST_REQUIRE(read.has_value());
        BOOST_TEST((*read == request));
    }
}

BOOST_AUTO_TEST_CASE(a_response_round_trips) {
    const std::string text(300'000, 'm');
    const RoundText large{{largest}, -1, UINT64_MAX, {8}, 1000, text};
    for (const FeedAnswer& answer :
         {FeedAnswer{ReadBatch{}}, some_batch, FeedAnswer{ReadBatch{{large, large}, {}, {}}},
          FeedAnswer{Bounds{{1}, OutputFormat::jsonl, {2}, {3}, {4}, {5}, 6, true}}, FeedAnswer{CommittedCursor{}},
          FeedAnswer{CommittedCursor{Cursor{{1}, {2}, 0}, true}},
          FeedAnswer{ReadError{ReadFault::removed, "why", {9}}}}) {
        const auto frame = encode(answer);
        const auto read = decode_feed_answer(frame);
        BOOST_REQUIRE(read.has_value());
        BOOST_TEST((*read == answer));
    }
}

BOOST_AUTO_TEST_CASE(the_largest_search_request_and_its_response_round_trip) {
    const FilterOptions filter{.clients = {"a/*"},
                               .excluded_clients = {"a/b"},
                               .texts = {std::string(limits::filter_bytes_max - 9, 'x'), "\xff"},
                               .excluded_texts = {std::string{"\0z", 2}},
                               .whole_words = true,
                               .unicode_words = true};
    const FeedRequest request = FeedSearch{{{0xabc}, {7}, 5}, {largest}, filter, true};
    BOOST_TEST((decode_feed_request(encode(request)).value() == request));
    const FeedAnswer answer = Matches{{{{3}, 99, 5, {9}, 1, "abc"}}, {{0xabc}, {20}, 6}, {30}};
    const auto frame = encode(answer);
    BOOST_TEST((decode_feed_answer(frame).value() == answer));
}

BOOST_AUTO_TEST_CASE(a_file_boundaries_request_and_its_responses_round_trip) {
    const FeedRequest request = FeedRead{.cursor = {}, .bytes = 1, .wants_file_starts = true};
    BOOST_TEST((decode_feed_request(encode(request)).value() == request));
    for (const bool begins : {false, true}) {
        const FeedAnswer answer = ReadBatch{{}, {}, {}, begins};
        BOOST_TEST((decode_feed_answer(encode(answer)).value() == answer));
    }
}

BOOST_AUTO_TEST_CASE(a_fetch_stops_before_an_unparsable_round_and_the_next_fetch_reports_it) {
    const RoundText intact{{3}, 99, 5, {7}, 1, "Container 1 \nMensagem: tea\n"};
    const RoundText damaged{{4}, 99, 6, {8}, 2, "Container 1 \nMensagem: tea\nContainer 1 \nMensagem: \\q\n"};
    for (const auto form : {BatchForm::rows, BatchForm::columns}) {
        BOOST_TEST((encode_batch({{intact, damaged}, {{1}, {9}, 6}, {9}}, form).value() ==
                    encode_batch({{intact}, {{1}, {7}, 5}, {9}}, form).value()));
        const auto refused = encode_batch({{damaged}, {{1}, {9}, 6}, {9}}, form);
        BOOST_TEST((!refused && refused.error() == not_messages(damaged)));
    }
}

BOOST_AUTO_TEST_CASE(each_error_has_a_unique_name) {
    for (int number = 0; number <= static_cast<int>(ReadFault::shutting_down); ++number) {
        const auto fault = static_cast<ReadFault>(number);
        BOOST_TEST((read_fault_named(name_of(fault)) == fault));
    }
    BOOST_TEST(!read_fault_named("busy"));
}

BOOST_AUTO_TEST_CASE(a_cursor_is_parsed_only_in_its_exact_format) {
    BOOST_TEST(to_text(Cursor{{0xabc}, {27}, 0xf}) == "0000000000000abc:27:000000000000000f");
    BOOST_TEST((parse_cursor(":027:") == Cursor{.sequence = {27}}));
    for (const auto* text :
         {"", "27", "::", ":1::", "abc:1:", ":-1:", ":1:000000000000000g", ":9223372036854775808:"}) {
        BOOST_TEST(!parse_cursor(text), text);
    }
}

BOOST_AUTO_TEST_CASE(a_feed_message_that_is_truncated_or_has_extra_bytes_is_rejected) {
    const auto request = encode(some_read);
    for (std::size_t length = 0; length < request.size(); ++length) {
        BOOST_TEST(!decode_feed_request(BytesView{request}.first(length)).has_value());
    }
    auto longer = request;
    longer.push_back(std::byte{0});
    BOOST_TEST(decode_feed_request(longer).error().message() == "unexpected bytes after the request");
    const auto answer = encode(some_batch);
    for (std::size_t length = 0; length < answer.size(); ++length) {
        BOOST_TEST(!decode_feed_answer(BytesView{answer}.first(length)).has_value());
    }
}

BOOST_AUTO_TEST_CASE(response_fields_from_a_newer_release_are_ignored) {
    auto batch = std::get<ReadBatch>(some_batch);
    batch.begins_file = true;
    Bounds bounds;
    bounds.oldest = bounds.first = Sequence{1};
    auto without_count = std::string{as_text(encode(FeedAnswer{bounds}))} + "\xc0\x07";  // nil, 7
    without_count[0] = static_cast<char>(without_count[0] + 2);
    BOOST_TEST((decode_feed_answer(as_bytes(without_count)).value() == FeedAnswer{bounds}));
    bounds.count = 5;
    for (const FeedAnswer& answer :
         {FeedAnswer{batch}, FeedAnswer{bounds}, FeedAnswer{CommittedCursor{.cursor = {}, .generation = 3}},
          FeedAnswer{ReadError{ReadFault::removed, "why", {3}}}}) {
        auto frame = std::string{as_text(encode(answer))} + "\x07\x81\xa1x\x92\xc0\xc3";  // 7, {"x": [nil, true]}
        frame[0] = static_cast<char>(frame[0] + 2);
        BOOST_TEST((decode_feed_answer(as_bytes(frame)).value() == answer));
    }
    std::string frame{as_text(encode(FeedAnswer{bounds}))};
    frame.replace(frame.find("classic"), 7, "parquet");
    BOOST_TEST(std::get<ReadError>(decode_feed_answer(as_bytes(frame)).value()).text.ends_with("reader supports"));
}

BOOST_AUTO_TEST_CASE(the_error_for_an_invalid_feed_request_explains_the_problem) {
    const auto text_of = [](const Bytes& frame) { return decode_feed_request(frame).error().message(); };
    const auto request = encode(FeedRequest{FeedRead{}});
    BOOST_TEST(text_of(with_byte(request, 1, 2)) == "version 2 is not supported, only version 1");
    BOOST_TEST(text_of(with_byte(request, 3, 'l')) ==
               "unknown request kind; the feed accepts find, fetch, read, search and commit");
    BOOST_TEST(text_of(with_byte(request, 8, 'x')) ==
               "invalid cursor: must be a string of the form ledger:sequence:hash");
    BOOST_TEST(text_of(Bytes(257)) == "the request has 257 bytes; the limit is 256");
    BOOST_TEST(text_of(Bytes{}) == "a feed message is missing; it must be an array [1, kind, ...]");
}

BOOST_AUTO_TEST_CASE(a_round_with_an_impossible_message_count_is_rejected) {
    for (const std::uint64_t count : {0U, 4U}) {
        BOOST_TEST(!decode_feed_answer(encode(FeedAnswer{ReadBatch{{{{3}, 99, 5, {7}, count, "abc"}}, {}, {}}})));
    }
}

BOOST_AUTO_TEST_CASE(a_randomly_changed_message_is_either_rejected_or_round_trips) {
    ANEL_LOG_SEED();
    testing::Dice dice{testing::seed()};
    const auto changed = [&](const Bytes& frame) {
        return with_byte(frame, dice.roll(frame.size()), static_cast<unsigned>(dice.roll(256)));
    };
    for (int tries = 0; tries < 20'000; ++tries) {
        if (const auto read = decode_feed_request(changed(encode(some_read)))) {
            BOOST_REQUIRE(decode_feed_request(encode(*read)).value() == *read);
        }
        const auto frame = changed(encode(some_batch));
        if (const auto read = decode_feed_answer(frame))
            BOOST_REQUIRE(decode_feed_answer(encode(*read)).value() == *read);
    }
}

BOOST_AUTO_TEST_SUITE_END()
