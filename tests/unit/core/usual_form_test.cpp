// The node that writes a round reads frames that other nodes took, and it may be of an older program. So what goes into
// a bid is packed as all of them read it, however the client's encoder wrote it.
#include <bit>

#include "tests/unit/core/world/desk.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(usual_form)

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
Blob bid_by(Desk& desk) {
    const auto bid = desk.clients.make_bid(desk.context.config.token_bytes, true);
    BOOST_REQUIRE(bid);
    BOOST_REQUIRE_EQUAL(bid->entries.size(), 1U);
    desk.decide({*bid});
    desk.clients.bid_round_closed(false);
    return bid->chunks.front();
}

/// The strict reader of the nodes, after the fields that each frame of a client begins with.
MsgpackReader after_header(const Blob& frame, std::string_view kind, std::uint32_t fields) {
    MsgpackReader reader{frame.bytes()};
    BOOST_TEST((reader.array() == fields + 2));
    BOOST_TEST((reader.unsigned_integer() == client_protocol_version));
    BOOST_TEST((reader.text() == kind));
    BOOST_TEST((reader.text() == "tea"));
    BOOST_TEST((reader.unsigned_integer() == instance));
    return reader;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_push_of_floats_and_binary_text_is_bid_as_integers_and_strings) {
    Desk desk;
    desk.greet("c", "tea", instance);
    const auto push = "\x96" + float64(1) + "\xc4\x04push\xc4\x03tea\xfb" + float64(1) + "\x92\x92" + float64(7.5) +
                      "\xa1x\x92\x08\xc4\x01y";
    desk.arrive("c", frame(push));
    const auto bid = bid_by(desk);
    auto reader = after_header(bid, "push", 4);
    BOOST_TEST((reader.unsigned_integer() == 1U));
    BOOST_TEST((reader.array() == 2U));
    for (const auto& [timestamp, payload] : {std::pair{7, "x"}, std::pair{8, "y"}}) {
        BOOST_TEST((reader.array() == 2U));
        BOOST_TEST((reader.integer() == timestamp));
        BOOST_TEST((reader.text_or_binary() == payload));
    }
    BOOST_TEST(reader.done());
    desk.durable();
    BOOST_TEST((desk.only<Ack>().last == ClientSequence{2}));
}

BOOST_AUTO_TEST_CASE(a_push_in_the_usual_form_is_bid_as_it_came) {
    Desk desk;
    desk.greet("c", "tea", instance);
    const auto usual = push("tea", instance, 1, {"x"});
    desk.arrive("c", usual);
    const auto bid = desk.clients.make_bid(desk.context.config.token_bytes, true);
    BOOST_REQUIRE(bid);
    BOOST_TEST((bid->chunks.front() == usual));
}

BOOST_AUTO_TEST_CASE(a_bye_with_a_negative_instance_is_bid_with_its_64_bits) {
    Desk desk;
    desk.greet("c", "tea", instance);
    desk.arrive("c", frame("\x94\x01\xa3"
                           "bye\xc4\x03tea\xfb"));
    const auto bid = bid_by(desk);
    BOOST_TEST(after_header(bid, "bye", 2).done());
    desk.durable();
    BOOST_TEST((desk.only<Byed>() == Byed{"tea"}));
}

BOOST_AUTO_TEST_SUITE_END()
