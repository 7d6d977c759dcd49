// A request is written and acked regardless of which msgpack encoding the client chose.
#include <bit>

#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(unusual_encoding)

namespace {

std::string float64(double value) {
    std::string out{"\xcb"};
    const auto bits = std::bit_cast<std::uint64_t>(value);
    for (unsigned shift = 64; shift > 0; shift -= 8) out += static_cast<char>(bits >> (shift - 8));
    return out;
}
Blob frame(const std::string& bytes) { return Blob::copy(bytes); }

constexpr std::uint64_t instance = UINT64_MAX - 4;  // -5

/// The one frame of the node's bid, which is decided then.
Blob bid_by(ClientsFixture& fixture) {
    const auto bid = fixture.clients.make_bid({.capacity = fixture.context.config.token_bytes, .token_is_empty = true});
    BOOST_REQUIRE(bid);
    BOOST_REQUIRE_EQUAL(bid->entries.size(), 1U);
    fixture.decide({*bid});
    fixture.clients.bid_round_closed(false);
    return bid->chunks.front();
}

}  // namespace

// Regression: the node that writes a round cannot parse a request with an unusual encoding.
BOOST_AUTO_TEST_CASE(a_push_with_floats_and_binary_strings_is_bid_unchanged_and_acked) {
    ClientsFixture fixture;
    fixture.open_session("c", "tea", instance);
    const auto push = "\x96" + float64(1) + "\xc4\x04push\xc4\x03tea\xfb" + float64(1) + "\x92\x92" + float64(7.5) +
                      "\xa1x\x92\x08\xc4\x01y";
    fixture.arrive("c", frame(push));
    BOOST_TEST((bid_by(fixture) == frame(push)));
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<Ack>().last == ClientSequence{2}));
}

BOOST_AUTO_TEST_CASE(a_bye_with_a_negative_instance_ends_the_session) {
    ClientsFixture fixture;
    fixture.open_session("c", "tea", instance);
    fixture.arrive("c", frame("\x94\x01\xa3"
                              "bye\xc4\x03tea\xfb"));
    bid_by(fixture);
    fixture.make_durable();
    BOOST_TEST((fixture.only_reply<ByeReply>() == ByeReply{"tea"}));
}

BOOST_AUTO_TEST_SUITE_END()
