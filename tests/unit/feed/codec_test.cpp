// What a reader and a node say to each other reads back, and nothing else is read.
#include <boost/test/unit_test.hpp>
#include <limits>

#include "common/feed_protocol.hpp"
#include "tests/unit/common/seed.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(the_feed_codec)

namespace {

constexpr std::uint64_t largest = std::numeric_limits<std::int64_t>::max();

Bytes with_byte(Bytes bytes, std::size_t at, unsigned value) {
    bytes[at] = static_cast<std::byte>(value);
    return bytes;
}

const FeedRequest some_read = FeedRead{{{0xabc}, {1000}, 5}, 70'000};
const FeedAnswer some_batch = ReadBatch{{{{3}, 99, 5, {7}, 1, "abc"}}, {{0xabc}, {7}, 5}, {10}};

}  // namespace

BOOST_AUTO_TEST_CASE(a_request_reads_back) {
    for (const FeedRequest& request : {FeedRequest{FeedRead{}}, some_read, FeedRequest{FeedRead{{}, 1, false, true}},
                                       FeedRequest{Search{-1, 2, largest}}, FeedRequest{CommitCursor{"a"}},
                                       FeedRequest{CommitCursor{"b", Cursor{{1}, {2}, 3}, true}},
                                       FeedRequest{FeedRead{{{UINT64_MAX}, {largest}, UINT64_MAX}, UINT64_MAX}}}) {
        const auto read = decode_feed_request(encode(request));
        BOOST_REQUIRE(read.has_value());
        BOOST_TEST((*read == request));
    }
}

BOOST_AUTO_TEST_CASE(an_answer_reads_back) {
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

BOOST_AUTO_TEST_CASE(a_search_with_the_largest_filter_and_its_matches_read_back) {
    const FilterOptions filter{.clients = {"a/*"},
                               .excluded_clients = {"a/b"},
                               .texts = {std::string(limits::filter_bytes_max - 9, 'x'), "\xff"},
                               .excluded_texts = {std::string{"\0z", 2}},
                               .whole_words = true,
                               .unicode_words = true};
    const FeedRequest request = FeedSearch{{{0xabc}, {7}, 5}, {largest}, filter};
    BOOST_TEST((decode_feed_request(encode(request)).value() == request));
    const FeedAnswer answer = Matches{{{{3}, 99, 5, {9}, 1, "abc"}}, {{0xabc}, {20}, 6}, {30}};
    const auto frame = encode(answer);
    BOOST_TEST((decode_feed_answer(frame).value() == answer));
}

BOOST_AUTO_TEST_CASE(the_question_whether_a_batch_begins_a_file_and_both_answers_read_back) {
    const FeedRequest request = FeedRead{.cursor = {}, .bytes = 1, .asks_files = true};
    BOOST_TEST((decode_feed_request(encode(request)).value() == request));
    for (const bool begins : {false, true}) {
        const FeedAnswer answer = ReadBatch{{}, {}, {}, begins};
        BOOST_TEST((decode_feed_answer(encode(answer)).value() == answer));
    }
}

BOOST_AUTO_TEST_CASE(rows_end_before_a_round_that_cannot_be_parsed_and_the_next_fetch_reports_it) {
    const RoundText intact{{3}, 99, 5, {7}, 1, "Container 1 \nMensagem: tea\n"};
    const RoundText damaged{{4}, 99, 6, {8}, 2, "Container 1 \nMensagem: tea\nContainer 1 \nMensagem: \\q\n"};
    BOOST_TEST((encode_rows({{intact, damaged}, {{1}, {9}, 6}, {9}}).value() ==
                encode_rows({{intact}, {{1}, {7}, 5}, {9}}).value()));
    const auto refused = encode_rows({{damaged}, {{1}, {9}, 6}, {9}});
    BOOST_TEST((!refused && refused.error() == not_messages(damaged)));
}

BOOST_AUTO_TEST_CASE(each_fault_has_a_name_of_its_own) {
    for (int number = 0; number <= static_cast<int>(ReadFault::shutting_down); ++number) {
        const auto fault = static_cast<ReadFault>(number);
        BOOST_TEST((read_fault_named(name_of(fault)) == fault));
    }
    BOOST_TEST(!read_fault_named("busy"));
}

BOOST_AUTO_TEST_CASE(a_cursor_is_read_only_in_its_own_form) {
    BOOST_TEST(to_text(Cursor{{0xabc}, {27}, 0xf}) == "0000000000000abc:27:000000000000000f");
    BOOST_TEST((parse_cursor(":027:") == Cursor{.sequence = {27}}));
    for (const auto* text :
         {"", "27", "::", ":1::", "abc:1:", ":-1:", ":1:000000000000000g", ":9223372036854775808:"}) {
        BOOST_TEST(!parse_cursor(text), text);
    }
}

BOOST_AUTO_TEST_CASE(a_feed_message_that_is_cut_or_has_extra_bytes_is_refused) {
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

BOOST_AUTO_TEST_CASE(fields_that_a_later_node_appends_to_an_answer_are_passed_over) {
    auto batch = std::get<ReadBatch>(some_batch);
    batch.begins_file = true;
    Bounds bounds;
    bounds.oldest = bounds.first = Sequence{1};
    for (const FeedAnswer& answer : {FeedAnswer{batch}, FeedAnswer{bounds}, FeedAnswer{CommittedCursor{}},
                                     FeedAnswer{ReadError{ReadFault::removed, "why", {3}}}}) {
        auto frame = std::string{as_text(encode(answer))} + "\x07\x81\xa1x\x92\xc0\xc3";  // 7, {"x": [nil, true]}
        frame[0] = static_cast<char>(frame[0] + 2);
        BOOST_TEST((decode_feed_answer(as_bytes(frame)).value() == answer));
    }
    std::string frame{as_text(encode(FeedAnswer{bounds}))};
    frame.replace(frame.find("classic"), 7, "parquet");
    BOOST_TEST(std::get<ReadError>(decode_feed_answer(as_bytes(frame)).value()).text.ends_with("reader supports"));
}

BOOST_AUTO_TEST_CASE(the_refusal_of_a_feed_request_says_what_is_wrong) {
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

BOOST_AUTO_TEST_CASE(a_round_without_messages_or_with_more_than_it_has_bytes_is_not_believed) {
    for (const std::uint64_t count : {0U, 4U}) {
        BOOST_TEST(!decode_feed_answer(encode(FeedAnswer{ReadBatch{{{{3}, 99, 5, {7}, count, "abc"}}, {}, {}}})));
    }
}

BOOST_AUTO_TEST_CASE(a_randomly_changed_message_is_refused_or_is_the_same_after_packing_it_again) {
    ANEL_TELL_SEED();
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
