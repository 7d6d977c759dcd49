// Requests from other languages' msgpack encoders are accepted. Errors name the invalid field and its type.
#include <bit>
#include <boost/test/data/test_case.hpp>
#include <cmath>
#include <limits>

#include "common/protocol/client_protocol.hpp"
#include "tests/common/seed.hpp"

using namespace anel;
using namespace anel::testing;
namespace data = boost::unit_test::data;

BOOST_AUTO_TEST_SUITE(encoders)

namespace {

constexpr limits::ClientLimits defaults;

template <class Unsigned>
std::string big_endian(unsigned lead, Unsigned bits) {
    std::string out{static_cast<char>(lead)};
    for (int shift = static_cast<int>(8 * sizeof bits) - 8; shift >= 0; shift -= 8) {
        out += static_cast<char>(bits >> static_cast<unsigned>(shift));
    }
    return out;
}
std::string float64(double value) { return big_endian(0xcb, std::bit_cast<std::uint64_t>(value)); }
std::string float32(float value) { return big_endian(0xca, std::bit_cast<std::uint32_t>(value)); }
std::string int64(std::int64_t value) { return big_endian(0xd3, static_cast<std::uint64_t>(value)); }
std::string uint64(std::uint64_t value) { return big_endian(0xcf, value); }
std::string str(std::string_view text) { return static_cast<char>(0xa0U | text.size()) + std::string{text}; }
std::string bin(std::string_view text) {
    return "\xc4" + std::string{static_cast<char>(text.size())} + std::string{text};
}

std::string hello(const std::string& instance, const std::string& sent, const std::string& session_epoch) {
    return "\x96\x01" + str("hello") + str("tea") + instance + sent + session_epoch;
}
std::string push(const std::string& first, const std::string& message) {
    return "\x96\x01" + str("push") + str("tea") + "\x07" + first + "\x91" + message;
}
std::string at(const std::string& timestamp) { return push("\x01", "\x92" + timestamp + str("x")); }

template <class Request>
Request read(const std::string& frame) {
    const auto request = decode_request(as_bytes(frame), defaults);
    if (!request) BOOST_FAIL(request.error().text);
    return std::get<Request>(*request);
}
std::int64_t time_of(const std::string& timestamp) {
    const auto frame = at(timestamp);
    return MessageReader{read<PushRequest>(frame)}.next().timestamp;
}
std::string refusal(const std::string& frame) {
    const auto request = decode_request(as_bytes(frame), defaults);
    BOOST_REQUIRE(!request);
    BOOST_TEST((request.error().code == ErrorCode::malformed));
    return request.error().text;
}

struct Refused {
    std::string frame;
    std::string text;
    friend std::ostream& operator<<(std::ostream& out, const Refused& row) { return out << row.text; }
};

const auto infinity = std::numeric_limits<double>::infinity();
const std::string not_0 = "; it must be a nonzero integer";
const std::string whole = "; it must be a whole number, 0 or more";
const std::string pair = "; it must be an array [timestamp, payload]";
const std::string number = "; it must be a 64-bit number";

const std::vector<Refused> refused{
    {"\x82\x01\x02\x03\x04", "the request is a map; it must be an array [1, kind, ...]"},
    {str("hello"), "the request is a string of length 5; it must be an array [1, kind, ...]"},
    {"\x92" + float64(1.5) + str("status"), "the version is a float with a fraction; it must be 1"},
    {"\x92\x01\x05", "the kind is 5; it must be a string"},
    {"\x94\x01" + str("hello") + str("tea") + "\x07",
     "hello must have 3 to 6 fields (client id, instance, sent, session epoch, cursor, options), but has 2"},
    {"\x95\x01" + str("hello") + "\xc0\x07\x01", "the client id is nil; it must be a string of 1 to 64 bytes"},
    {"\x95\x01" + str("hello") + str("") + "\x07\x01",
     "the client id is a string of length 0; it must be a string of 1 to 64 bytes"},
    {hello(float64(0.0), "\x01", "\x01"), "the instance is 0" + not_0},
    {hello(float64(-0.5), "\x01", "\x01"), "the instance is a float with a fraction" + not_0},
    {hello(float64(0x1p64), "\x01", "\x01"), "the instance is 1.8446744073709552e+19" + not_0},
    {hello(float64(std::nextafter(-0x1p63, -infinity)), "\x01", "\x01"),
     "the instance is -9.223372036854778e+18" + not_0},
    {hello(str("7"), "\x01", "\x01"), "the instance is a string of length 1" + not_0},
    {hello("\x07", "\xff", "\x01"), "sent is -1" + whole},
    {hello("\x07", float64(-1), "\x01"), "sent is -1" + whole},
    {hello("\x07", float64(infinity), "\x01"), "sent is a float that is not finite" + whole},
    {hello("\x07", "\x01", int64(INT64_MIN)), "the session epoch is -9223372036854775808" + whole},
    {push(std::string{'\0'}, "\x92\x01\xa0"), "the first client sequence is 0; it must be a whole number, 1 or more"},
    {"\x96\x01" + str("push") + str("tea") + "\x07\x01\x81\x01\x02",
     "the list of messages is a map; it must be a non-empty array of [timestamp, payload]"},
    {push("\x01", "\x81\x01\x02"), "message 0 is a map" + pair},
    {push("\x01", "\x93\x01\x02\x03"), "message 0 is an array of length 3" + pair},
    {at("\xc3"), "timestamp of message 0 is a boolean" + number},
    {at(float64(std::nan(""))), "timestamp of message 0 is a float that is not finite" + number},
    {at(float64(0x1p63)), "timestamp of message 0 is 9.223372036854776e+18" + number},
    {at(uint64(std::uint64_t{1} << 63U)), "timestamp of message 0 is 9223372036854775808" + number},
    {push("\x01", "\x92\x01\x93\x01\x02\x03"), "payload of message 0 is an array of length 3; it must be str or bin"},
    {push("\x01", "\x92\x01\x80"), "payload of message 0 is a map; it must be str or bin"},
    {push("\x01", "\x92\x01\xd5\x01zz"), "payload of message 0 is an extension; it must be str or bin"},
    {at("\xce\x01"), "timestamp of message 0 is cut off by the end of the frame" + number},
    {push("\x01", "\x92\x01\xa5zz"), "payload of message 0 is cut off by the end of the frame; it must be str or bin"},
};

}  // namespace

// Regression: a hello with options bypasses the check of its cursor.
BOOST_AUTO_TEST_CASE(the_cursor_of_a_hello_is_read_even_if_options_follow_it) {
    const auto with = [](std::string_view cursor, const std::string& options) {
        return "\x98\x01" + str("hello") + str("tea") + "\x07\x01\x02" + str(cursor) + options;
    };
    const auto options = "\x82" + str("zip") + "\xc3" + str("more") + "\x92\xc0\x80";
    const HelloRequest plain{"tea", {7}, {1}, {2}};
    BOOST_TEST((read<HelloRequest>(with("", options)) == plain));
    BOOST_TEST((read<HelloRequest>(with("", "\x80")) == plain));
    BOOST_TEST(!decode_hello_with_cursor(as_bytes(with("", options))));
    BOOST_TEST(decode_hello_with_cursor(as_bytes(with("00000000000000ab:5:", options))).value().cursor.sequence.value ==
               5U);
    const auto large = "\x81" + str("x") + "\xda\x10\x01" + std::string(4097, 'x');
    for (const auto& wrong : {std::string{"\x90"}, std::string{"\x81\x01"}, options + "\x01", large}) {
        BOOST_TEST(refusal(with("", wrong)) ==
                   "the options must be a map of at most 4096 bytes, and must be the last field");
    }
}

// Some encoders pack an integer as a float, 64 random bits as a negative number, or text as binary.
BOOST_AUTO_TEST_CASE(integers_may_be_encoded_as_floats) {
    const auto request = read<HelloRequest>(hello(float64(0x1p53), float32(16), float64(4'294'967'296)));
    BOOST_TEST((request == HelloRequest{"tea", {std::uint64_t{1} << 53U}, {16}, {4'294'967'296}}));
    BOOST_TEST(read<HelloRequest>(hello("\x07", float64(-0.0), "\x01")).sent.value == 0U);
    const auto largest = std::nextafter(0x1p64, 0);
    BOOST_TEST(read<HelloRequest>(hello("\x07", float64(largest), "\x01")).sent.value == UINT64_MAX - 2047);
    const auto all = "\x96" + float64(1) + str("push") + str("tea") + float64(9) + float64(5) + "\x91\x92\x01\xa1x";
    BOOST_TEST((read<PushRequest>(all).first == ClientSequence{5}));
}

BOOST_AUTO_TEST_CASE(a_fractional_timestamp_is_rounded_down) {
    BOOST_TEST(time_of(float64(1'760'000'000'123'456)) == 1'760'000'000'123'456);
    BOOST_TEST(time_of(float64(1'760'000'000'123'456.75)) == 1'760'000'000'123'456);
    BOOST_TEST(time_of(float64(-0.5)) == -1);
    BOOST_TEST(time_of(float32(2.5F)) == 2);
    BOOST_TEST(time_of(float64(-0x1p63)) == INT64_MIN);
    BOOST_TEST(time_of(float64(std::nextafter(0x1p63, 0))) == INT64_MAX - 1023);
}

BOOST_AUTO_TEST_CASE(a_negative_instance_number_is_read_as_unsigned) {
    for (const auto& [packed, bits] :
         std::vector<std::pair<std::string, std::uint64_t>>{{int64(INT64_MIN), std::uint64_t{1} << 63U},
                                                            {int64(-2), UINT64_MAX - 1},
                                                            {"\xfe", UINT64_MAX - 1},
                                                            {"\xd0\xfe", UINT64_MAX - 1},
                                                            {float64(-2), UINT64_MAX - 1},
                                                            {float64(-0x1p63), std::uint64_t{1} << 63U},
                                                            {float64(0x1p63), std::uint64_t{1} << 63U}}) {
        BOOST_TEST(read<HelloRequest>(hello(packed, "\x01", "\x01")).instance.value == bits);
        const auto bye = "\x94\x01" + str("bye") + str("tea") + packed;
        BOOST_TEST(read<ByeRequest>(bye).instance.value == bits);
    }
}

BOOST_AUTO_TEST_CASE(the_request_kind_and_the_client_id_may_be_binary_strings) {
    BOOST_TEST((read<ByeRequest>("\x94\x01" + bin("bye") + bin("tea") + "\x07") == ByeRequest{"tea", {7}}));
    BOOST_TEST((read<StatusRequest>("\x92\x01" + bin("status")) == StatusRequest{}));
}

BOOST_AUTO_TEST_CASE(a_request_may_use_a_16_or_32_bit_array_header) {
    using namespace std::string_literals;
    for (const auto& head : {"\xdc\x00\x02"s, "\xdd\x00\x00\x00\x02"s}) {
        const auto frame = head + "\x01" + str("status");
        BOOST_TEST(!is_plain_text(as_bytes(frame)));
        BOOST_TEST((read<StatusRequest>(frame) == StatusRequest{}));
    }
}

BOOST_AUTO_TEST_CASE(a_push_with_an_unusual_encoding_decodes_to_the_same_values) {
    const auto head = "\x96\x01" + str("push");
    for (const auto& frame : {push(float64(1), "\x92\x05" + str("x")), push("\x01", "\x92" + float64(5.5) + str("x")),
                              "\x96\x01" + bin("push") + str("tea") + "\x07\x01\x91\x92\x05" + str("x"),
                              head + bin("tea") + "\x07\x01\x91\x92\x05" + str("x"),
                              head + str("tea") + float64(7) + "\x01\x91\x92\x05" + str("x")}) {
        const auto unusual = read<PushRequest>(frame);
        const auto packed =
            encode_push(unusual.client_id, unusual.instance, unusual.first, {MessageReader{unusual}.next()});
        BOOST_TEST((packed == encode_push("tea", {7}, {1}, {{5, "x"}})));
    }
}

BOOST_DATA_TEST_CASE(the_error_for_a_badly_encoded_request_explains_the_problem, data::make(refused)) {
    BOOST_TEST(refusal(sample.frame) == sample.text);
}

BOOST_AUTO_TEST_SUITE_END()
