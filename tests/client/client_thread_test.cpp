// Tests a complete client, including its background thread, against a fake node.
#include <boost/test/unit_test.hpp>
#include <thread>

#include <zmq.hpp>

#include "anel/client.hpp"
#include "common/protocol/client_protocol.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

namespace {

class FakeNode {
public:
    FakeNode() {
        socket_.set(zmq::sockopt::linger, 0);
        socket_.set(zmq::sockopt::rcvtimeo, testing::timeout_ms);
        socket_.bind("tcp://127.0.0.1:*");
    }
    std::string address() { return socket_.get(zmq::sockopt::last_endpoint).substr(std::strlen("tcp://")); }

    /// Reads requests until one of this kind has come.
    template <class Request>
    void await() {
        testing::wait_until([&] {
            zmq::message_t frame;
            BOOST_REQUIRE(socket_.recv(peer_) && socket_.recv(frame));
            return std::holds_alternative<Request>(decode_taken({frame.data<std::byte>(), frame.size()}).value());
        });
    }
    void say(const ClientReply& reply) {
        const auto bytes = encode(reply);
        socket_.send(zmq::buffer(peer_.to_string_view()), zmq::send_flags::sndmore);
        socket_.send(zmq::buffer(bytes));
    }
    /// Welcomes the client and waits for its first push.
    void welcome() {
        await<NodesRequest>();
        say(NodesReply{{5}, {}});
        await<HelloRequest>();
        say(Welcome{"tea", {0}, {0}, {}, {3}});
        await<PushRequest>();
    }
    void ack(std::uint64_t last) { say(Ack{"tea", {last}, {last}, {9}}); }

private:
    zmq::context_t context_;
    zmq::socket_t socket_{context_, zmq::socket_type::router};
    zmq::message_t peer_;
};

struct ClientThreadFixture {
    FakeNode node;
    Options wanted{.nodes = {node.address()}, .client_id = "tea", .timing = {.answer_timeout = 10min}};
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(client_thread, ClientThreadFixture)

BOOST_AUTO_TEST_CASE(each_future_gets_its_own_sequence_when_one_ack_covers_several_messages) {
    auto client = Client::open(wanted).value();
    auto first = client.push("first", 1);
    auto second = client.push("second", 1);
    node.welcome();
    node.say(Ack{"tea", {2}, {51}, {9}, {{{50}, 2}}});
    BOOST_TEST((testing::await_value(first) == Outcome{Durable{Sequence{50}, {9}}}));
    BOOST_TEST((testing::await_value(second) == Outcome{Durable{Sequence{51}, {9}}}));
}

BOOST_AUTO_TEST_CASE(the_destructor_waits_for_the_acks) {
    std::vector<std::string> warnings;
    wanted.on_warning = [&](const std::string& text) { warnings.push_back(text); };
    std::future<Outcome> outcome;
    std::jthread program{[&] { outcome = Client::open(wanted).value().push("a", 1); }};
    node.welcome();
    node.ack(1);
    program.join();
    BOOST_TEST(std::holds_alternative<Durable>(outcome.get()));
    BOOST_TEST(warnings.empty());
}

BOOST_AUTO_TEST_CASE(the_destructor_reports_failed_posts_unless_close_was_called) {
    for (const bool is_closed : {false, true}) {
        std::string warnings;
        wanted.on_warning = [&](const std::string& text) { warnings += text; };
        {
            auto client = Client::open(wanted).value();
            BOOST_REQUIRE(client.post("a", 1) && client.post("b", 1));
            if (is_closed) {
                client.close(0s);
            } else {
                node.welcome();
                node.say(Reject{"tea", {}, RejectCode::conflict, "another process has this id"});
            }
        }
        const auto wanted_text = "client 'tea' was not closed: 2 of its messages had no ack and may be lost; conflict";
        BOOST_TEST((is_closed ? warnings.empty() : warnings.starts_with(wanted_text)), warnings);
    }
}

BOOST_AUTO_TEST_CASE(a_client_accepts_extremely_long_and_extremely_short_timeouts) {
    wanted.timing.answer_timeout = std::chrono::microseconds::max();
    auto client = Client::open(wanted).value();
    BOOST_REQUIRE(client.post("a", 1));
    node.welcome();
    BOOST_TEST(!client.flush(std::chrono::milliseconds::min()));
    BOOST_TEST(!client.flush(-std::chrono::years{300}));
    node.ack(1);
    BOOST_TEST(client.flush(std::chrono::milliseconds::max()).has_value());
}

BOOST_AUTO_TEST_CASE(flush_does_not_succeed_while_a_closing_client_is_still_running_callbacks) {
    bool flushed = true;
    auto client = Client::open(wanted).value();
    BOOST_REQUIRE(client.push(
        "a", 1, [&](const Outcome&) { std::thread{[&] { flushed = client.flush(0s).has_value(); }}.join(); }));
    client.close(0s);
    BOOST_TEST(!flushed);
}

BOOST_AUTO_TEST_CASE(a_slow_callback_does_not_make_the_node_time_out) {
    wanted.timing.answer_timeout = 8s;  // the played node answers no probe, and gets 1.5 s for an ack
    auto client = Client::open(wanted).value();
    BOOST_REQUIRE(
        client.push("a", 1, [&](const Outcome&) { std::this_thread::sleep_for(wanted.timing.answer_timeout); }));
    node.welcome();
    BOOST_REQUIRE(client.post("b", 1));
    node.ack(1);
    node.await<PushRequest>();
    node.ack(2);
    BOOST_TEST(client.flush(testing::timeout).has_value());
}

BOOST_AUTO_TEST_CASE(a_push_that_races_with_close_is_either_refused_or_gets_an_outcome) {
    wanted.window_messages = 100'000'000;  // nothing is acked, and no push may wait for capacity
    for (int turn = 0; turn < 20; ++turn) {
        std::atomic<int> open{0};
        auto client = Client::open(wanted).value();
        const auto push_all = [&] {
            for (; client.push("a", 1, [&](const Outcome&) { --open; }); ++open) std::this_thread::yield();
        };
        {
            const std::jthread one{push_all};
            const std::jthread another{push_all};
            client.close(0s);
        }
        BOOST_REQUIRE_EQUAL(open.load(), 0);
    }
}

BOOST_AUTO_TEST_CASE(a_callback_may_flush_and_close) {
    std::promise<bool> closed;
    auto client = Client::open(wanted).value();
    BOOST_REQUIRE(client.push("a", 1, [&](const Outcome&) { closed.set_value(client.flush(1h) && client.close(1h)); }));
    node.welcome();
    node.ack(1);
    BOOST_TEST(testing::await_value(closed.get_future()));
}

BOOST_AUTO_TEST_CASE(two_threads_may_close_at_once) {
    for (int turn = 0; turn < 100; ++turn) {
        auto client = Client::open(wanted).value();
        BOOST_REQUIRE(client.post("a", 1));
        const std::jthread other{[&] { client.close(2ms); }};
        client.close(2ms);
        BOOST_TEST(client.ended().has_value());
    }
}

BOOST_AUTO_TEST_CASE(close_fails_if_it_cannot_tell_whether_a_message_was_stored) {
    auto client = Client::open(wanted).value();
    BOOST_REQUIRE(client.post("a", 1));
    node.welcome();
    node.say(Reject{"tea", {0}, RejectCode::conflict, "why"});
    BOOST_TEST(!client.close(testing::timeout));
}

BOOST_AUTO_TEST_CASE(close_reports_whether_the_bye_is_durable) {
    for (const auto& answer :
         std::vector<ClientReply>{ByeReply{"tea"}, Reject{"tea", {0}, RejectCode::conflict, "why"}}) {
        auto client = Client::open(wanted).value();
        BOOST_REQUIRE(client.post("a", 1));
        auto closed =
            std::async(std::launch::async, [&] { return client.close(testing::timeout, OnClose::end_session); });
        node.welcome();
        node.ack(1);
        node.await<ByeRequest>();
        node.say(answer);
        BOOST_TEST(testing::await_value(closed) == std::holds_alternative<ByeReply>(answer));
    }
}

BOOST_AUTO_TEST_SUITE_END()
