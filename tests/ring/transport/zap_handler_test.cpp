// Tests which peers the handler for ZAP (ZeroMQ's authentication protocol) authorizes. The test stands in for libzmq.
#include <zmq.h>

#include <boost/test/unit_test.hpp>
#include <chrono>
#include <functional>

#include "ring/transport/zap_handler.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

namespace {

Registrations registered(const std::string& key) {
    return {{NodeId{1}, {.incarnation = {}, .nodes = {}, .clients = {}, .key = key}}};
}

struct ZapFixture {
    zmq::context_t context;
    RefusalLog refusals;
    ZapHandler handler{context, refusals};
    Socket libzmq{zmq::socket_t{context, zmq::socket_type::req}};
    std::string key = new_key_pair()->public_key;

    ZapFixture() { libzmq.raw().connect("inproc://zeromq.zap.01"); }

    void ask(const std::string& mechanism, const std::string& credentials, const std::string& domain = zap_nodes) {
        const std::vector<std::string> frames{"1.0", "7", domain, "127.0.0.1", "", mechanism, credentials};
        for (const auto& text : frames) {
            zmq::message_t frame{text};
            BOOST_REQUIRE(
                libzmq.send(frame, &text == &frames.back() ? zmq::send_flags::none : zmq::send_flags::sndmore));
        }
    }
    /// libzmq asks with the bytes of a key, not with its text.
    void ask_for(const std::string& wanted, const std::string& domain = zap_nodes) {
        std::string bytes(32, '\0');
        BOOST_REQUIRE(zmq_z85_decode(reinterpret_cast<std::uint8_t*>(bytes.data()), wanted.c_str()) != nullptr);
        ask("CURVE", bytes, domain);
    }
    void take_turn() {
        PollSet set;
        handler.watch(set);
        set.wait(testing::timeout);
        handler.receive();
    }
    /// The status of the answer, which has to be there.
    std::string status() {
        std::vector<std::string> frames;
        zmq::message_t frame;
        do {
            BOOST_REQUIRE(libzmq.receive(frame));
            frames.push_back(frame.to_string());
        } while (frame.more());
        BOOST_REQUIRE_EQUAL(frames.size(), 6);
        BOOST_TEST(frames[0] == "1.0");
        BOOST_TEST(frames[1] == "7");
        return frames[2];
    }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(zap_handler, ZapFixture)

BOOST_AUTO_TEST_CASE(a_live_node_is_authorized_immediately) {
    handler.nodes_are(registered(key));
    ask_for(key);
    take_turn();
    BOOST_TEST(!handler.waits_for_register());
    BOOST_TEST(status() == "200");
}

BOOST_AUTO_TEST_CASE(a_new_peer_is_authorized_after_the_register_is_reread) {
    ask_for(key);
    take_turn();
    BOOST_REQUIRE(handler.waits_for_register());
    handler.nodes_are(registered(key));
    BOOST_TEST(status() == "200");
}

BOOST_AUTO_TEST_CASE(the_key_of_an_exited_node_process_is_rejected) {
    handler.nodes_are(registered(key));
    ask_for(key);
    take_turn();
    BOOST_TEST(status() == "200");
    handler.nodes_are(registered(new_key_pair()->public_key));
    ask_for(key);
    take_turn();
    handler.nodes_are(registered(new_key_pair()->public_key));
    BOOST_TEST(status() == "300");
}

BOOST_AUTO_TEST_CASE(unknown_peers_cannot_make_the_node_reread_the_register_constantly) {
    const auto start = std::chrono::steady_clock::now();
    int looks = 0;
    constexpr int strangers = 500;
    for (int count = 0; count < strangers; ++count) {
        ask_for(key);
        take_turn();
        if (handler.waits_for_register()) {
            ++looks;
            handler.nodes_are({});
        }
        BOOST_REQUIRE(status() == "300");
    }
    BOOST_TEST(looks >= 1);
    BOOST_TEST(looks <= 1 + (std::chrono::steady_clock::now() - start) / 20ms);
}

BOOST_AUTO_TEST_CASE(while_the_keys_cannot_be_read_a_client_is_told_to_try_again) {
    for (const bool complete : {false, true}) {
        handler.set_client_keys({.needed = true, .clients = {}, .own = {}, .complete = complete});
        ask_for(key, zap_clients);
        take_turn();
        BOOST_TEST(status() == (complete ? "400" : "300"));
    }
}

BOOST_AUTO_TEST_CASE(clients_are_authorized_according_to_their_permissions) {
    const auto may = [&](const char* domain) {
        ask_for(key, domain);
        take_turn();
        BOOST_TEST(!handler.waits_for_register());
        return status() == "200";
    };
    handler.nodes_are(registered(key));
    BOOST_TEST(!may(zap_clients));  // a node is no client
    BOOST_TEST(!may(zap_readers));
    handler.nodes_are({});
    handler.set_client_keys(
        {.needed = true, .clients = {{key, {"alice", {.ids = {}, .push = true, .read = false}}}}, .own = {}});
    BOOST_TEST(may(zap_clients));
    BOOST_TEST(!may(zap_readers));
    handler.set_client_keys(
        {.needed = true, .clients = {{key, {"alice", {.ids = {}, .push = false, .read = true}}}}, .own = {}});
    BOOST_TEST(!may(zap_clients));
    BOOST_TEST(may(zap_readers));
    handler.set_client_keys({.needed = true, .clients = {}, .own = {}});
    BOOST_TEST(!may(zap_readers));
    BOOST_TEST(refusals.counters().unknown_key == 5);
    ask_for(key);
    take_turn();
    BOOST_REQUIRE(handler.waits_for_register());  // and a client is no node
    handler.nodes_are({});
    BOOST_TEST(status() == "300");
}

BOOST_AUTO_TEST_CASE(a_malformed_zap_request_is_denied) {
    // A register that was damaged may hold a node without a key.
    handler.nodes_are(registered(""));
    for (const auto& [mechanism, credentials] :
         {std::pair{"NULL", ""}, {"PLAIN", "name"}, {"CURVE", ""}, {"CURVE", "too short"}}) {
        ask(mechanism, credentials);
        take_turn();
        BOOST_TEST(!handler.waits_for_register());
        BOOST_TEST(status() == "300");
    }
}

BOOST_AUTO_TEST_SUITE_END()
