// What clients are refused for their keys, and how the refusal reaches the right request.
#include <boost/test/unit_test.hpp>

#include "ring/keys/client_keys.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(client_keys)

namespace {

const KnownClient alice{"alice", {.ids = {"alice", "alice/*"}}};
const Bytes text{std::byte{'h'}, std::byte{'i'}};

Bytes push_of(std::string_view client_id) { return encode_push(client_id, Instance{7}, ClientSequence{3}, {{1, "x"}}); }
Reject reject_of(const std::optional<ClientReply>& reply) {
    BOOST_REQUIRE(reply.has_value());
    BOOST_REQUIRE(std::holds_alternative<Reject>(*reply));
    return std::get<Reject>(*reply);
}

}  // namespace

BOOST_AUTO_TEST_CASE(clients_with_keys_have_a_port_of_their_own_if_there_is_one) {
    BOOST_TEST(to_text(encrypted({"127.0.0.1", 5000}).value()) == "127.0.0.1:6000");
    BOOST_TEST(encrypted({"127.0.0.1", 64'535}).value().port == 65'535);
    const auto none = encrypted({"127.0.0.1", 64'536});
    BOOST_REQUIRE(!none);
    BOOST_TEST(none.error().text.starts_with("port 64536: "));
}

BOOST_AUTO_TEST_CASE(without_a_key_only_the_health_of_a_node_can_be_asked) {
    BOOST_TEST(!refusal_without_key(encode(StatusRequest{})).has_value());
    const auto refused = reject_of(refusal_without_key(push_of("alice")));
    BOOST_TEST(refused.client_id == "alice");
    BOOST_TEST(refused.sequence.value == 3);
    BOOST_TEST((refused.code == RejectCode::key_needed));
    BOOST_TEST(reject_of(refusal_without_key(encode(HelloRequest{"bob", Instance{7}, {}}))).client_id == "bob");
    BOOST_TEST((reject_of(refusal_without_key(encode(NodesRequest{}))).code == RejectCode::key_needed));
    const auto rubbish = reject_of(refusal_without_key(Bytes{std::byte{0x93}}));
    BOOST_TEST((rubbish.code == RejectCode::key_needed));
    BOOST_TEST(std::holds_alternative<TextError>(*refusal_without_key(text)));
}

// The trap: a client without a key pushes where keys are needed, or one with a key under another client's id.
BOOST_AUTO_TEST_CASE(a_key_is_for_its_own_client_ids_whatever_is_asked) {
    for (const auto* good : {"alice", "alice/1"}) {
        BOOST_TEST(!refusal_of_name(alice, push_of(good)).has_value());
        BOOST_TEST(!refusal_of_name(alice, encode(HelloRequest{good, Instance{7}, {}})).has_value());
    }
    for (const auto* bad : {"bob", "alice2", "Alice"}) {
        for (const auto& request :
             {push_of(bad), encode(HelloRequest{bad, Instance{7}, {}}), encode(ByeRequest{bad, Instance{7}})}) {
            const auto refused = reject_of(refusal_of_name(alice, request));
            BOOST_TEST((refused.code == RejectCode::wrong_name));
            BOOST_TEST(refused.client_id == bad);
        }
    }
    BOOST_TEST(!refusal_of_name(alice, text).has_value());
    BOOST_TEST(!refusal_of_name(alice, encode(StatusRequest{})).has_value());
}

BOOST_AUTO_TEST_SUITE_END()
