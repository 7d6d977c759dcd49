// Every kind of request and reply survives encoding and decoding, with numbers of every size.
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <set>

#include "common/protocol/client_protocol.hpp"
#include "tests/common/seed.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(round_trip)

namespace {

constexpr limits::ClientLimits defaults;
constexpr RejectCode all_codes[]{
    RejectCode::too_large,     RejectCode::malformed,    RejectCode::conflict,      RejectCode::session_retired,
    RejectCode::gap,           RejectCode::hello_first,  RejectCode::no_ring,       RejectCode::too_many_sessions,
    RejectCode::shutting_down, RejectCode::disk_full,    RejectCode::ledger_away,   RejectCode::busy,
    RejectCode::wrong_name,    RejectCode::other_ledger, RejectCode::other_history, RejectCode::unknown,
    RejectCode::needs_key};

template <class Request>
void check_request(const Request& request) {
    const auto decoded = decode_request(encode(request), defaults);
    BOOST_REQUIRE(decoded);
    BOOST_REQUIRE(std::get<Request>(*decoded) == request);
}
void check_reply(const ClientReply& reply) {
    const auto decoded = decode_reply(encode(reply));
    BOOST_REQUIRE_MESSAGE(decoded, "kind " << reply.index());
    BOOST_REQUIRE(*decoded == reply);
}
std::uint64_t not_zero(Dice& dice) { return std::max<std::uint64_t>(dice.number(), 1); }

}  // namespace

BOOST_AUTO_TEST_CASE(every_request_round_trips) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    check_request(StatusRequest{});
    check_request(NodesRequest{});
    for (int turn = 0; turn < 5000; ++turn) {
        const auto id = dice.bytes(1 + dice.roll(64));
        check_request(HelloRequest{id, {not_zero(dice)}, {dice.number()}});
        check_request(HelloRequest{id, {not_zero(dice)}, {dice.number()}, {dice.number()}});
        check_request(HelloRequest{id, {1}, {}, {}, {{not_zero(dice)}, {dice.number() / 2}, dice.number()}});
        check_request(ByeRequest{id, {not_zero(dice)}});
    }
}

BOOST_AUTO_TEST_CASE(every_push_round_trips) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    for (int turn = 0; turn < 3000; ++turn) {
        std::vector<std::string> payloads;
        std::vector<Message> messages;
        const std::size_t sizes[]{0, 1, 31, 32, 255, 256, 300, 65'535, 65'536};
        const auto count = 1 + dice.roll(dice.once_in(20) ? 70 : 5);
        for (std::uint64_t index = 0; index < count; ++index) {
            payloads.push_back(dice.bytes(dice.once_in(50) ? sizes[dice.roll(std::size(sizes))] : dice.roll(40)));
        }
        for (const auto& payload : payloads) messages.push_back({static_cast<Timestamp>(dice.number()), payload});
        const auto id = dice.bytes(1 + dice.roll(64));
        const auto first = std::min(not_zero(dice), UINT64_MAX - count);
        const auto instance = not_zero(dice);
        const auto frame = encode_push(id, {instance}, {first}, messages);
        const auto decoded = decode_request(frame, defaults);
        BOOST_REQUIRE(decoded);
        const auto& push = std::get<PushRequest>(*decoded);
        BOOST_REQUIRE(push.client_id == id);
        BOOST_REQUIRE_EQUAL(push.instance.value, instance);
        BOOST_REQUIRE_EQUAL(push.first.value, first);
        BOOST_REQUIRE_EQUAL(push.count, count);
        BOOST_REQUIRE_EQUAL(push.last().value, first + count - 1);
        std::vector<Message> read;
        for (MessageReader reader{push}; reader.more();) read.push_back(reader.next());
        BOOST_REQUIRE(read == messages);
    }
}

BOOST_AUTO_TEST_CASE(a_batch_is_accepted_up_to_the_limit_and_rejected_beyond_it) {
    const std::vector<Message> most(limits::batch_messages_max, Message{1, "x"});
    BOOST_TEST(decode_request(encode_push("id", {1}, {1}, most), defaults).has_value());
    const std::vector<Message> more(limits::batch_messages_max + 1, Message{1, "x"});
    const auto refused = decode_request(encode_push("id", {1}, {9}, more), defaults);
    BOOST_REQUIRE(!refused);
    BOOST_TEST((refused.error().code == ErrorCode::too_large));
    BOOST_TEST(refused.error().client_id == "id");
    BOOST_TEST(refused.error().sequence.value == 9U);
}

BOOST_AUTO_TEST_CASE(an_ack_with_impossible_sequence_ranges_is_rejected) {
    for (const SequenceRuns& runs : {SequenceRuns{{{5}, 0}}, SequenceRuns{{{0}, 1}}, SequenceRuns{{{5}, 2}, {{9}, 2}},
                                     SequenceRuns{{{5}, UINT64_MAX}, {{9}, 2}}}) {
        BOOST_TEST(!decode_reply(encode(ClientReply{Ack{"id", {3}, {10}, {1}, runs}})).has_value());
    }
}

BOOST_AUTO_TEST_CASE(an_ack_has_one_more_field_if_it_names_a_holder) {
    for (const std::string holder : {"", "172.18.0.3:5000"}) {
        const ClientReply ack{Ack{"id", {3}, {10}, {1}, {}, 5, holder}};
        const auto frame = encode(ack);
        BOOST_TEST(std::to_integer<int>(frame.front()) == (holder.empty() ? 0x98 : 0x99));
        BOOST_TEST((decode_reply(frame).value() == ack));
    }
}

BOOST_AUTO_TEST_CASE(every_reply_round_trips) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    for (int turn = 0; turn < 3000; ++turn) {
        const auto id = dice.bytes(dice.roll(65));
        const auto text = dice.bytes(dice.roll(300));
        check_reply(Welcome{id, {dice.number()}, {dice.number()}, {dice.number(), dice.number(), dice.number()}});
        check_reply(Welcome{id, {dice.number()}, {dice.number()}, {}, {dice.number()}});
        check_reply(Ack{id, {dice.number()}, {dice.number()}, {dice.number()}, {}, dice.number()});
        check_reply(Ack{id, {UINT64_MAX}, {9}, {9}, {{{dice.number() | 1U}, 1 + dice.roll(70'000)}, {{9}, 1}}});
        check_reply(Busy{id, {dice.number()}, dice.number()});
        check_reply(Reject{id, {dice.number()}, all_codes[dice.roll(std::size(all_codes))], text});
        check_reply(ByeReply{id});
        check_reply(NodesReply{{UINT64_MAX}, {id, "[::1]:5000"}});
        check_reply(StatusReply{text});
    }
}

BOOST_AUTO_TEST_CASE(replies_to_plain_text_are_lines_of_text) {
    BOOST_TEST(as_text(encode(ClientReply{TextOk{{42}}})) == "OK 42");
    BOOST_TEST(as_text(encode(ClientReply{TextError{RejectCode::no_ring, "try another"}})) ==
               "ERR no_ring try another");
    BOOST_TEST(is_plain_text(encode(ClientReply{TextOk{{42}}})));
}

BOOST_AUTO_TEST_CASE(each_error_code_has_the_name_of_its_enumerator) {
    std::ifstream header{ANEL_DOCS "/../common/include/anel/error.hpp"};
    std::string line;
    while (std::getline(header, line) && line != "enum class Code {") {
    }
    int code = 0;
    while (std::getline(header, line) && line != "};") {
        if (line.empty() || line.starts_with("    //")) continue;
        BOOST_TEST(name_of(client::Code{code++}) == line.substr(4, line.find(',') - 4));
    }
    BOOST_TEST((client::Code{code - 1} == client::Code::state_not_saved));
}

BOOST_AUTO_TEST_CASE(each_reject_code_has_a_unique_name) {
    std::set<std::string_view> names;
    std::size_t final_codes = 0;
    for (const auto code : all_codes) {
        names.insert(name_of(code));
        BOOST_TEST((reject_code_named(name_of(code)) == code));
        final_codes += is_final(code);
    }
    BOOST_TEST(names.size() == std::size(all_codes));
    BOOST_TEST(final_codes == 7U);
    BOOST_TEST(is_final(RejectCode::too_large));
    BOOST_TEST(is_final(RejectCode::malformed));
    BOOST_TEST(is_final(RejectCode::conflict));
    BOOST_TEST(is_final(RejectCode::session_retired));
    for (const auto* unknown : {"", "nothing", "gapp", "ga", "Gap", "unsupported", "timeout"})
        BOOST_TEST(!reject_code_named(unknown).has_value());
}

// Regression: non-Latin text is mistaken for msgpack.
BOOST_AUTO_TEST_CASE(plain_text_in_any_script_is_distinguished_from_msgpack) {
    BOOST_TEST(is_plain_text({}));
    // This letter is also the start of a long array's header, and the bytes after it could be a version and a kind.
    BOOST_TEST(is_plain_text(as_bytes("\u0700x\x01\u0640" + std::string(40'000, 'x'))));
    for (const std::string_view letter : {"\u0700", "\u07ff", "\u00e1", "\u4e2d", "\U0001f34b"}) {
        BOOST_TEST(is_plain_text(as_bytes(letter)));
    }
    for (const auto& frame : {encode(HelloRequest{"a", {1}, {}}), encode(ByeRequest{"a", {1}}), encode(StatusRequest{}),
                              encode_push("a", {1}, {1}, {{1, "x"}})}) {
        BOOST_TEST(!is_plain_text(frame));
    }
}

BOOST_AUTO_TEST_CASE(the_protocol_document_lists_each_reject_code_and_whether_it_is_final) {
    std::ifstream page{ANEL_DOCS "/reference/protocol.md"};
    std::string line;
    while (std::getline(page, line) && !line.ends_with("Reject codes")) {
    }
    std::set<std::string> told;
    while (std::getline(page, line) && !line.starts_with("## ")) {
        if (line.starts_with("| `")) told.insert(line.substr(0, line.find(" | ", line.find(" | ") + 1)));
    }
    std::set<std::string> known;
    for (const auto code : all_codes) {
        known.insert("| `" + std::string{name_of(code)} + "` | " + (is_final(code) ? "yes" : "no"));
    }
    BOOST_TEST(told == known, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_SUITE_END()
