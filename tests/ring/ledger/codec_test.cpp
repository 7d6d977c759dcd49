// The binary encoding of checksums, headers and records.
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/test/unit_test.hpp>
#include <random>

#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/hash/crc32c.hpp"
#include "ring/ledger/record.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/fail_points/fail_points.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(ledger_codec)

namespace {
Bytes random_bytes(std::mt19937_64& random, std::size_t length) {
    Bytes bytes(length);
    std::generate(bytes.begin(), bytes.end(), [&] { return static_cast<std::byte>(random()); });
    return bytes;
}
}  // namespace

BOOST_AUTO_TEST_CASE(checksums_agree_with_rfc_3720) {
    Bytes rising(32);
    for (std::size_t index = 0; index < rising.size(); ++index) {
        rising[index] = static_cast<std::byte>(index);
    }
    Bytes falling{rising.rbegin(), rising.rend()};
    const std::pair<Bytes, std::uint32_t> vectors[] = {{Bytes(32), 0x8a9136aaU},
                                                       {Bytes(32, std::byte{0xff}), 0x62a8ab43U},
                                                       {rising, 0x46dd794eU},
                                                       {falling, 0x113fdb5cU}};
    for (const auto& [bytes, expected] : vectors) {
        BOOST_TEST(crc32c(bytes) == expected);
    }
    BOOST_TEST(crc32c(as_bytes("123456789")) == 0xe3069283U);
}

BOOST_AUTO_TEST_CASE(a_checksum_can_be_computed_in_pieces) {
    std::mt19937_64 random{1};
    for (int turn = 0; turn < 200; ++turn) {
        const auto bytes = random_bytes(random, random() % (turn % 4 == 0 ? 150'000 : 5000));
        const std::size_t cut = bytes.empty() ? 0 : random() % bytes.size();
        const auto left = BytesView{bytes}.first(cut);
        const auto right = BytesView{bytes}.subspan(cut);
        const auto whole = crc32c(bytes);
        BOOST_TEST(crc32c(right, crc32c(left)) == whole);
    }
}

BOOST_AUTO_TEST_CASE(a_record_is_decoded_as_it_was_encoded) {
    const Position before{
        .slots = 2, .file_offset = 9000, .round = {6}, .sequence = {6}, .wall_us = 4, .output_end = 50, .hash = 99};
    const auto round = make_round(7);
    Bytes bytes;
    const auto header = encode_record(round, before, bytes);
    const auto text = as_bytes(round.text);
    bytes.insert(bytes.end(), text.begin(), text.end());
    bytes.resize(bytes.size() + padding(header));
    BOOST_TEST(bytes.size() == header.length);
    BOOST_TEST(!fault_of(header, before).has_value());
    const auto record = decode_record(decode_header(bytes), bytes);
    BOOST_REQUIRE(record.has_value());
    BOOST_TEST(record->text == round.text);
    BOOST_TEST((record->changes == round.changes));
    const auto after = position_after(header, before);
    BOOST_TEST(after.output_end == 50 + round.text.size());
    BOOST_TEST(after.sequence.value == 7U);
    BOOST_TEST(after.file_offset == 9000 + header.length);
}

BOOST_AUTO_TEST_CASE(a_session_time_that_cannot_be_negated_makes_a_record_corrupt) {
    const auto decoded = [](WallTime stored_us) {
        SessionEntry session;
        session.wall_us = stored_us;
        Bytes bytes;
        const auto header =
            encode_record({.round = {}, .first = {}, .text = {}, .changes = {{"alice", session, {}}}}, {}, bytes);
        return decode_record(header, bytes);
    };
    BOOST_TEST(decoded(-INT64_MAX).value().changes.at(0).session->is_ephemeral);
    BOOST_TEST(!decoded(INT64_MIN).has_value());
}

// Regression: after a power cut, a complete record from a lost history follows a different round with the same number
// and length.
BOOST_AUTO_TEST_CASE(a_record_is_valid_only_after_its_original_predecessor) {
    Position before{
        .slots = 2, .file_offset = 9000, .round = {6}, .sequence = {6}, .wall_us = 4, .output_end = 50, .hash = 99};
    Bytes bytes;
    const auto header = encode_record(make_round(7), before, bytes);
    ++before.hash;
    BOOST_TEST(fault_of(header, before).value_or("none") == "its hash does not link it to the previous record");
}

BOOST_AUTO_TEST_CASE(every_flipped_bit_in_a_record_is_detected) {
    const Position before{
        .slots = 0, .file_offset = 8192, .round = {6}, .sequence = {6}, .wall_us = 4, .output_end = 50, .hash = 99};
    const auto round = make_round(7);
    Bytes bytes;
    const auto header = encode_record(round, before, bytes);
    const auto text = as_bytes(round.text);
    bytes.insert(bytes.end(), text.begin(), text.end());
    for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
        bytes[bit / 8] ^= std::byte{1} << (bit % 8);
        const auto damaged = decode_header(bytes);
        BOOST_TEST((fault_of(damaged, before) || !decode_record(damaged, bytes)));
        bytes[bit / 8] ^= std::byte{1} << (bit % 8);
    }
    BOOST_TEST(decode_record(header, bytes).has_value());
    BOOST_TEST(!decode_record(header, BytesView{bytes}.first(bytes.size() - 1)).has_value());
}

BOOST_AUTO_TEST_CASE(an_incomplete_or_damaged_header_is_not_recognized) {
    struct Header {
        std::array<char, 8> magic{'A', 'N', 'E', 'L', 'T', 'S', 'T', '\n'};
        std::uint32_t version = 1;
        std::uint32_t crc = 0;
        std::uint64_t kept = 7;
    };
    constexpr std::uint64_t offset = 16;
    Header written;
    written.crc = crc_of_header(written);
    BOOST_TEST(written.crc == crc32c(bytes_of(written.kept)));
    const auto file = File::in_memory("header", "").value();
    BOOST_REQUIRE(::pwrite(file.fd(), &written, sizeof written, offset) == sizeof written);
    auto read = read_header<Header>(file, offset);
    BOOST_REQUIRE(read);
    BOOST_TEST((read->magic == written.magic));
    BOOST_TEST(read->kept == 7U);
    BOOST_TEST(read->crc == crc_of_header(*read));
    for (const std::uint64_t bytes : {sizeof written - 1, sizeof written.magic, std::size_t{0}}) {
        BOOST_REQUIRE(::ftruncate(file.fd(), static_cast<off_t>(offset + bytes)) == 0);
        read = read_header<Header>(file, offset);
        BOOST_REQUIRE(read);
        BOOST_TEST((read->magic == std::array<char, 8>{}));
    }
    BOOST_TEST(!read_header<Header>(File{}, 0));
}

BOOST_AUTO_TEST_CASE(invalid_fail_point_specifications_are_refused) {
    for (const char* text : {"x", "=stop", "x=", "x=stop@0", "x=stop@", "x=error:EWHAT", "x=stop@1b"}) {
        BOOST_TEST((fail_points::arm(text).error().code == ErrorCode::bad_configuration), text);
    }
    BOOST_TEST(fail_points::arm("a=stop@3,b=error:EIO,c=short").has_value());
    BOOST_TEST(fail_points::pass("b").error == EIO);
    BOOST_TEST(fail_points::pass("c").short_write);
    BOOST_TEST(fail_points::arm("").has_value());
    BOOST_TEST(fail_points::pass("b").error == 0);
}

BOOST_AUTO_TEST_SUITE_END()
