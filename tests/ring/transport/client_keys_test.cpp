// Requests that a client's key does not permit are rejected, and each rejection identifies its request.
#include <boost/test/unit_test.hpp>

#include "ring/transport/client_keys.hpp"
#include "ring/transport/wire_form.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(client_keys)

namespace {

const KnownClient alice{"alice", {.ids = {"alice", "alice/*"}}};
const Bytes text{std::byte{'h'}, std::byte{'i'}};

Bytes push_of(std::string_view client_id) { return encode_push(client_id, Instance{7}, ClientSequence{3}, {{1, "x"}}); }
Reject reject_of(const std::optional<Refusal>& refusal) { return std::get<Reject>(wire_form(refusal.value())); }

}  // namespace

BOOST_AUTO_TEST_CASE(the_status_key_cannot_push_read_or_list_the_other_nodes) {
    BOOST_TEST(ClientKeys{}.at_client_port("") == nullptr);
    ClientKeys keys;
    keys.status_keys = {"its key"};
    BOOST_TEST(keys.at_feed("its key") == nullptr);
    const auto* asker = keys.at_client_port("its key");
    BOOST_REQUIRE(asker != nullptr);
    BOOST_TEST(!refusal_of_name(*asker, encode(StatusRequest{})).has_value());
    for (const auto& request : {push_of("alice"), encode(HelloRequest{"bob", Instance{7}, {}}), encode(NodesRequest{}),
                                Bytes{std::byte{0x92}, std::byte{1}, std::byte{0xa0}}}) {
        BOOST_TEST((reject_of(refusal_of_name(*asker, request)).code == RejectCode::wrong_name));
    }
    BOOST_TEST(std::holds_alternative<TextError>(wire_form(refusal_of_name(*asker, text).value())));
}

BOOST_AUTO_TEST_CASE(a_one_time_key_can_rotate_and_record_an_erasure_and_nothing_else) {
    ClientKeys keys;
    keys.needed = true;
    keys.may_rotate = [](const std::string& key) { return key == "its key"; };
    BOOST_TEST(keys.at_client_port("another key") == nullptr);
    BOOST_TEST(keys.at_feed("its key") == nullptr);
    const auto* rotator = keys.at_client_port("its key");
    BOOST_REQUIRE(rotator != nullptr);
    BOOST_TEST(!refusal_of_name(*rotator, encode(HelloRequest{"rotate/1", Instance{7}, {}})).has_value());
    const Message record{0, R"({"anel_erased":[[1,1]],"reason":"why"})"};
    const auto push = [](const char* id, const std::vector<Message>& messages) {
        return encode_push(id, Instance{7}, {1}, messages);
    };
    BOOST_TEST(!refusal_of_name(*rotator, push("erase/1", {record})).has_value());
    for (const auto& request : {push_of("erase/1"), push("erase/1", {record, {0, "more"}}), push("bob", {record})})
        BOOST_TEST(refusal_of_name(*rotator, request).has_value());
    for (const auto& request : {push_of("rotate/1"), encode(HelloRequest{"bob", Instance{7}, {}}), text})
        BOOST_TEST(refusal_of_name(*rotator, request).has_value());
}

BOOST_AUTO_TEST_CASE(a_key_is_limited_to_its_own_client_ids_in_every_kind_of_request) {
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
