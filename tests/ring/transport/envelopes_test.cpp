// A reply carries its request's envelope, as with a REP socket. Messages that are not requests are recognized.
#include <boost/test/data/test_case.hpp>
#include <boost/test/unit_test.hpp>
#include <chrono>

#include "ring/transport/frames.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;
namespace data = boost::unit_test::data;

namespace {

using Message = std::vector<std::string>;

/// A port, and a DEALER that says just what it is told.
struct EnvelopeFixture {
    EnvelopeFixture() {
        port.raw().bind("tcp://127.0.0.1:*");
        peer.set(zmq::sockopt::linger, 0);
        peer.set(zmq::sockopt::rcvtimeo, testing::timeout_ms);
        peer.connect(port.raw().get(zmq::sockopt::last_endpoint));
    }
    Received take(const Message& message) {
        for (std::size_t index = 0; index < message.size(); ++index) {
            const auto more = index + 1 < message.size() ? zmq::send_flags::sndmore : zmq::send_flags::none;
            peer.send(zmq::buffer(message[index]), more);
        }
        while (true) {
            if (auto received = receive_from_peer(port, 1000)) return std::move(*received);
            PollSet set;
            bool ready = false;
            set.add(port, ready);
            set.wait(testing::timeout);
            BOOST_REQUIRE_MESSAGE(ready, "nothing came");
        }
    }
    Message answer() {
        Message message;
        for (bool more = true; more;) {
            zmq::message_t frame;
            BOOST_REQUIRE(peer.recv(frame));
            message.push_back(frame.to_string());
            more = frame.more();
        }
        return message;
    }

    zmq::context_t context;
    Socket port = open_socket(context, SocketKind::client_port, 5000);
    zmq::socket_t peer{context, zmq::socket_type::dealer};
};

struct Row {
    const char* name;
    Message before;  ///< the request, or where it would stand
    friend std::ostream& operator<<(std::ostream& out, const Row& row) { return out << row.name; }
};

const std::string number{"\0\0\1\2", 4};
const std::vector<Row> envelopes{
    {"none", {}},
    {"of a REQ", {""}},
    {"of a REQ that numbers its requests", {number, ""}},
    {"of a REQ behind three proxies", {"a", std::string(255, 'b'), "c", number, ""}},
    {"as long as one may be", {"1", "2", "3", "4", "5", "6", "7", "8", ""}},
};
const std::vector<Row> no_requests{
    {"two frames without an empty one", {"x", "y"}},
    {"two frames after an empty one", {"", "x", "y"}},
    {"nothing after the empty one", {"x", ""}},
    {"an envelope of too many frames", {"1", "2", "3", "4", "5", "6", "7", "8", "9", "", "x"}},
    {"an envelope with a frame longer than a routing id", {std::string(256, 'a'), "", "x"}},
    {"an envelope of too many bytes", {std::string(255, 'a'), std::string(255, 'b'), "", "x"}},
    {"a request that is too large", {"", std::string(3000, 'x')}},
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(request_envelopes, EnvelopeFixture)

// Regression: a REQ socket drops the reply if it numbers its requests or is behind a proxy.
BOOST_DATA_TEST_CASE(a_reply_carries_the_envelope_of_its_request, data::make(envelopes)) {
    auto question = sample.before;
    question.emplace_back("question");
    const auto request = request_of(take(question));
    BOOST_REQUIRE(request);
    BOOST_TEST(request->frame.text() == "question");
    BOOST_TEST(send_to_peer(port, request->connection, Blob::copy("answer")));
    auto expected = sample.before;
    expected.emplace_back("answer");
    BOOST_TEST(answer() == expected, boost::test_tools::per_element());
}

BOOST_DATA_TEST_CASE(messages_that_are_not_requests_are_recognized, data::make(no_requests)) {
    auto received = take(sample.before);
    BOOST_TEST(!is_probe(received));
    BOOST_TEST(!request_of(received));
}

BOOST_AUTO_TEST_CASE(an_empty_message_is_treated_as_a_connection_probe) {
    BOOST_TEST(is_probe(take({""})));
    auto received = take({"", ""});
    BOOST_TEST(!is_probe(received));
    const auto request = request_of(received);
    BOOST_REQUIRE(request);
    BOOST_TEST(request->frame.empty());
}

BOOST_AUTO_TEST_SUITE_END()
