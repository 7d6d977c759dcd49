// Compares our decoders, which read one value at a time, with the tree that msgpack-c builds from the whole frame.
#include <bit>
#include <boost/test/unit_test.hpp>
#include <cmath>
#include <msgpack.hpp>

#include "common/protocol/client_protocol.hpp"
#include "tests/common/seed.hpp"
#include "tests/support/error_text.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(differential)

namespace {

constexpr limits::ClientLimits defaults;

std::optional<msgpack::object_handle> unpack(std::string_view frame) {
    try {
        std::size_t offset = 0;
        auto handle = msgpack::unpack(frame.data(), frame.size(), offset, nullptr, nullptr,
                                      msgpack::unpack_limit(70'000, 70'000, 1 << 23, 1 << 23, 1 << 23, 8));
        if (offset != frame.size()) return std::nullopt;
        return handle;
    } catch (const msgpack::unpack_error&) {
        return std::nullopt;
    }
}

std::string run_of(const msgpack::object& object) {
    if (object.type == msgpack::type::BIN) return {object.via.bin.ptr, object.via.bin.size};
    BOOST_REQUIRE_EQUAL(object.type, msgpack::type::STR);
    return {object.via.str.ptr, object.via.str.size};
}

/// What a number of any type stands for: a float for the integer at or below it, a negative one for its two's complement.
std::uint64_t bits_of(const msgpack::object& object) {
    const bool is_float = object.type == msgpack::type::FLOAT32 || object.type == msgpack::type::FLOAT64;
    if (!is_float && object.type == msgpack::type::POSITIVE_INTEGER) return object.as<std::uint64_t>();
    if (!is_float) return static_cast<std::uint64_t>(object.as<std::int64_t>());
    const auto value = std::floor(object.via.f64);
    return value < 0 ? static_cast<std::uint64_t>(static_cast<std::int64_t>(value)) : static_cast<std::uint64_t>(value);
}

void check_same(const ClientRequest& request, const msgpack::object& object) {
    BOOST_REQUIRE_EQUAL(object.type, msgpack::type::ARRAY);
    const auto* fields = object.via.array.ptr;
    BOOST_REQUIRE_GE(object.via.array.size, 2U);
    BOOST_REQUIRE_EQUAL(bits_of(fields[0]), 1U);
    const auto kind = run_of(fields[1]);
    const auto size = object.via.array.size;
    if (const auto* hello = std::get_if<HelloRequest>(&request)) {
        BOOST_REQUIRE(kind == "hello" && size >= 5 && size <= 7 && run_of(fields[2]) == hello->client_id);
        BOOST_REQUIRE_EQUAL(size >= 6 ? bits_of(fields[5]) : 0, hello->session_epoch.value);
        BOOST_REQUIRE_EQUAL(bits_of(fields[3]), hello->instance.value);
        BOOST_REQUIRE_EQUAL(bits_of(fields[4]), hello->sent.value);
    } else if (const auto* bye = std::get_if<ByeRequest>(&request)) {
        BOOST_REQUIRE(kind == "bye" && size == 4 && run_of(fields[2]) == bye->client_id);
        BOOST_REQUIRE_EQUAL(bits_of(fields[3]), bye->instance.value);
    } else if (std::holds_alternative<StatusRequest>(request)) {
        BOOST_REQUIRE(kind == "status" && size == 2);
    } else if (std::holds_alternative<NodesRequest>(request)) {
        BOOST_REQUIRE(kind == "nodes" && size == 2);
    } else {
        const auto& push = std::get<PushRequest>(request);
        BOOST_REQUIRE(kind == "push" && size == 6 && run_of(fields[2]) == push.client_id);
        BOOST_REQUIRE_EQUAL(bits_of(fields[3]), push.instance.value);
        BOOST_REQUIRE_EQUAL(bits_of(fields[4]), push.first.value);
        BOOST_REQUIRE_EQUAL(fields[5].type, msgpack::type::ARRAY);
        BOOST_REQUIRE_EQUAL(fields[5].via.array.size, push.count);
        const auto* pair = fields[5].via.array.ptr;
        for (MessageReader reader{push}; reader.more(); ++pair) {
            const auto message = reader.next();
            BOOST_REQUIRE(pair->type == msgpack::type::ARRAY && pair->via.array.size == 2);
            BOOST_REQUIRE_EQUAL(bits_of(pair->via.array.ptr[0]), static_cast<std::uint64_t>(message.timestamp));
            BOOST_REQUIRE(run_of(pair->via.array.ptr[1]) == message.payload);
        }
    }
}

void put_float(std::string& out, double number) {
    out += '\xcb';
    const auto bits = std::bit_cast<std::uint64_t>(number);
    for (int byte = 7; byte >= 0; --byte) out += static_cast<char>(bits >> static_cast<unsigned>(8 * byte));
}

/// One value in a random one of the encodings that msgpack has for it.
void put(std::string& out, Dice& dice, std::uint64_t number) {
    if (number < std::uint64_t{1} << 53U && dice.once_in(5)) return put_float(out, static_cast<double>(number));
    const int widths[]{0, 1, 2, 4, 8};
    const bool as_signed = dice.once_in(3);
    for (int index = static_cast<int>(dice.roll(5)); index < 5; ++index) {
        const int width = widths[index];
        if (width == 0) {
            if (number > 0x7f) continue;
            out += static_cast<char>(number);
            return;
        }
        if (width < 8 && (number >> (8 * width - (as_signed ? 1 : 0))) != 0) continue;
        const bool fits_signed = width < 8 || number <= static_cast<std::uint64_t>(INT64_MAX);
        const auto lead = (as_signed && fits_signed ? 0xd0U : 0xccU) + static_cast<unsigned>(index) - 1;
        out += static_cast<char>(lead);
        for (int byte = width - 1; byte >= 0; --byte) out += static_cast<char>(number >> (8 * byte));
        return;
    }
}
void put_head(std::string& out, Dice& dice, std::size_t size, unsigned fix, std::size_t fix_max, unsigned lead8,
              unsigned lead16) {
    const auto choice = dice.roll(4);
    if (choice == 0 && fix != 0 && size <= fix_max) {
        out += static_cast<char>(fix | size);
    } else if (choice <= 1 && lead8 != 0 && size <= 0xff) {
        out += static_cast<char>(lead8);
        out += static_cast<char>(size);
    } else if (choice <= 2 && size <= 0xffff) {
        out += static_cast<char>(lead16);
        out += static_cast<char>(size >> 8U);
        out += static_cast<char>(size);
    } else {
        out += static_cast<char>(lead16 + 1);
        for (int byte = 3; byte >= 0; --byte) out += static_cast<char>(size >> static_cast<unsigned>(8 * byte));
    }
}
void put_text(std::string& out, Dice& dice, std::string_view text) {
    put_head(out, dice, text.size(), 0xa0, 31, 0xd9, 0xda);
    out += text;
}
void put_array(std::string& out, Dice& dice, std::size_t size) { put_head(out, dice, size, 0x90, 15, 0, 0xdc); }

/// str or bin.
void put_either(std::string& out, Dice& dice, std::string_view text) {
    if (dice.once_in(2)) return put_text(out, dice, text);
    put_head(out, dice, text.size(), 0, 0, 0xc4, 0xc5);
    out += text;
}

/// A request as another language's encoder may write it.
std::string request_of(Dice& dice) {
    std::string out;
    const auto kind = dice.roll(8);
    const auto id = dice.bytes(1 + dice.roll(64));
    const std::size_t sizes[]{5, 4, 2, 6, 6, 6, 6, 6};
    const char* kinds[]{"hello", "bye", "status", "push", "push", "push", "push", "push"};
    const bool with_session_epoch = kind == 0 && dice.once_in(2);
    put_array(out, dice, sizes[kind] + (with_session_epoch ? 1 : 0));
    put(out, dice, 1);
    put_either(out, dice, kinds[kind]);
    if (kind == 2) return out;
    put_either(out, dice, id);
    put(out, dice, std::max<std::uint64_t>(dice.number(), 1));
    if (kind == 0) put(out, dice, dice.number());
    if (with_session_epoch) put(out, dice, dice.number());
    if (kind < 3) return out;
    const auto count = 1 + dice.roll(5);
    put(out, dice, std::clamp<std::uint64_t>(dice.number(), 1, UINT64_MAX - 10));
    put_array(out, dice, count);
    for (std::uint64_t index = 0; index < count; ++index) {
        put_array(out, dice, 2);
        if (dice.once_in(4)) out += static_cast<char>(0xe0 | dice.roll(32));
        else if (dice.once_in(4)) put_float(out, (static_cast<double>(dice.roll(1'000'000)) - 500'000) / 8);
        else put(out, dice, dice.number() >> 1U);
        put_either(out, dice, dice.bytes(dice.roll(50)));
    }
    return out;
}

}  // namespace

BOOST_AUTO_TEST_CASE(our_parser_and_the_msgpack_library_decode_valid_requests_identically) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    for (int turn = 0; turn < 20'000; ++turn) {
        const auto frame = request_of(dice);
        const auto request = decode_request(as_bytes(frame), defaults);
        BOOST_REQUIRE_MESSAGE(request, error_text(request));
        const auto handle = unpack(frame);
        BOOST_REQUIRE(handle);
        check_same(*request, handle->get());
    }
}

BOOST_AUTO_TEST_CASE(the_msgpack_library_agrees_whenever_our_parser_accepts_a_mutated_request) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    std::size_t taken = 0;
    for (int turn = 0; turn < 100'000; ++turn) {
        auto frame = request_of(dice);
        for (auto left = 1 + dice.roll(2); left > 0; --left) {
            const auto at = dice.roll(frame.size());
            switch (dice.roll(4)) {
                case 0: frame[at] = static_cast<char>(dice.roll(256)); break;
                case 1: frame[at] = static_cast<char>(frame[at] ^ (1 << dice.roll(8))); break;
                case 2: frame.erase(at, 1); break;
                default: frame.insert(at, 1, static_cast<char>(dice.roll(256)));
            }
            if (frame.empty()) frame = "\x90";
        }
        const auto request = decode_request(as_bytes(frame), defaults);
        if (!request) continue;
        ++taken;
        const auto handle = unpack(frame);
        BOOST_REQUIRE(handle);
        check_same(*request, handle->get());
    }
    BOOST_TEST(taken > 1000U);  // else the test says nothing
}

BOOST_AUTO_TEST_CASE(our_parser_accepts_a_mutated_reply_only_if_it_is_valid_msgpack) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    const std::vector<Bytes> replies{encode(ClientReply{Welcome{"id", {1}, {2}, {}}}),
                                     encode(ClientReply{Ack{"id", {1}, {2}, {3}}}),
                                     encode(ClientReply{Busy{"id", {1}, 5}}),
                                     encode(ClientReply{ByeReply{"id"}}),
                                     encode(ClientReply{NodesReply{{1}, {"a:1"}}}),
                                     encode(ClientReply{Reject{"id", {1}, RejectCode::gap, "why"}})};
    for (int turn = 0; turn < 50'000; ++turn) {
        std::string frame{as_text(replies[dice.roll(replies.size())])};
        frame[dice.roll(frame.size())] = static_cast<char>(dice.roll(256));
        const auto reply = decode_reply(as_bytes(frame));
        if (reply && *reply) BOOST_REQUIRE(unpack(frame));
    }
}

BOOST_AUTO_TEST_SUITE_END()
