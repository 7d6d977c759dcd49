// What the guard takes for data that waits.
#include <linux/tcp.h>
#include <netinet/in.h>

#include <boost/test/unit_test.hpp>
#include <thread>

#include "ring/transport/client_port.hpp"
#include "ring/transport/frames.hpp"
#include "tests/unit/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(guard)

namespace {

/// Takes the port's next turn, when it has news.
std::optional<ClientArrived> next_of(ClientPort& port) {
    PollSet set;
    port.watch(set);
    set.wait(testing::patience);
    return port.next();
}

}  // namespace

BOOST_AUTO_TEST_CASE(an_encrypted_message_counts_as_many_bytes_as_the_kernel_received) {
    zmq::context_t context;
    const auto key = *new_key_pair();
    auto port = open_socket(context, SocketKind::client_port, 1000);
    port.raw().set(zmq::sockopt::curve_server, true);
    port.raw().set(zmq::sockopt::curve_secretkey, key.secret);
    auto sender = open_socket(context, SocketKind::control_peer, 1000, {0ms, 0ms}, {key, key.shown});
    sender.raw().set(zmq::sockopt::handshake_ivl, 0);
    sender.raw().connect(tcp_address("127.0.0.1", listen_at(port, {"127.0.0.1", 0})));
    std::uint64_t before = 0;
    for (const std::size_t bytes : {1U, 0U, 222U, 223U, 900U}) {
        sender.raw().send(zmq::buffer(std::string(bytes, 'x')), zmq::send_flags::none);
        std::optional<Received> received;
        testing::wait_until([&] { return (received = receive_from_peer(port, 1000, true)).has_value(); });
        tcp_info info{};
        socklen_t length = sizeof info;
        BOOST_REQUIRE(getsockopt(received->descriptor, IPPROTO_TCP, TCP_INFO, &info, &length) == 0);
        // The first message comes with the handshake.
        if (before != 0) BOOST_TEST(received->wire_bytes == info.tcpi_bytes_received - before);
        before = info.tcpi_bytes_received;
    }
}

BOOST_AUTO_TEST_CASE(only_the_heavy_connection_is_cut_whichever_port_it_is_at) {
    zmq::context_t context;
    Guard guard{{.memory_bytes = 1}};
    std::atomic<std::uint64_t> connections{0};
    ClientCounters counters;
    const ClientPort::Options options{SocketKind::client_port, 200'000, guard, 10, connections};
    ClientPort quiet{context, {"127.0.0.1", 0}, options, counters};
    ClientPort busy{context, {"127.0.0.1", 0}, options, counters};
    const auto sender_of = [&](const ClientPort& port, int messages, std::size_t bytes) {
        zmq::socket_t socket{context, zmq::socket_type::dealer};
        socket.set(zmq::sockopt::linger, 0);
        socket.set(zmq::sockopt::reconnect_ivl, -1);
        socket.connect(tcp_address("127.0.0.1", port.port()));
        for (; messages > 0; --messages) socket.send(zmq::buffer(std::string(bytes, 'x')), zmq::send_flags::dontwait);
        return socket;
    };
    const auto cuts = [&] { return guard.counters().cut; };
    const auto idle = sender_of(busy, 1, 1);
    testing::wait_until([&] { return next_of(busy).has_value(); });
    const auto light = std::array{sender_of(quiet, 1, 1500), sender_of(busy, 1, 1500)};
    testing::wait_until([&] { return connections >= 3; });
    const auto heavy = sender_of(busy, 40, 100'000);
    testing::wait_until([&] { return cuts() > 0; });
    // The guard sees a connection end only after it has cut all that it wanted to.
    testing::wait_until([&] { return connections != 4; });
    BOOST_TEST(cuts() == 1U);

    // However often it comes back while memory stays too high, the light ones together are too light to be the cause.
    for (std::uint64_t times = 2; times <= 12; ++times) {
        const auto again = sender_of(busy, 40, 100'000);
        testing::wait_until([&] { return cuts() >= times; });
        testing::wait_until([&] { return connections <= 3; });
        BOOST_REQUIRE(cuts() == times);
    }
}

BOOST_AUTO_TEST_CASE(a_message_of_very_many_frames_is_dropped_over_several_turns_and_counted_once) {
    zmq::context_t context;
    Guard guard{{}};
    std::atomic<std::uint64_t> connections{0};
    ClientCounters counters;
    ClientPort port{context, {"127.0.0.1", 0}, {SocketKind::client_port, 1000, guard, 10, connections}, counters};
    zmq::socket_t sender{context, zmq::socket_type::dealer};
    sender.set(zmq::sockopt::linger, 0);
    sender.connect(tcp_address("127.0.0.1", port.port()));
    for (int frames = 0; frames < 100'000; ++frames) sender.send(zmq::const_buffer{}, zmq::send_flags::sndmore);
    sender.send(zmq::str_buffer("its end is no request"));
    sender.send(zmq::str_buffer("next"));
    // libzmq hands over only whole messages, so all of it is there when the port finds its first frame. News without a
    // message, such as that of the connection, make for one or two more turns.
    int turns = 0;
    std::optional<ClientArrived> arrived;
    testing::wait_until([&] {
        ++turns;
        return (arrived = next_of(port)).has_value();
    });
    BOOST_TEST(turns > 6);
    BOOST_TEST(arrived->frame.text() == "next");
    BOOST_TEST(counters.malformed == 1U);
}

BOOST_AUTO_TEST_CASE(a_connection_that_the_guard_has_not_heard_of_yet_is_not_taken_for_ended) {
    zmq::context_t context;
    Guard guard{{}};
    struct Connected {
        Connected(zmq::context_t& context, Guard& guard)
            : socket{open_socket(context, SocketKind::client_port, 1000)},
              address{tcp_address("127.0.0.1", listen_at(socket, {"127.0.0.1", 0}))},
              port{guard, context, socket.raw(), 10, nullptr},
              peer{context, zmq::socket_type::dealer} {}
        /// @return the descriptor of the new connection
        int connect() {
            peer.set(zmq::sockopt::linger, 0);
            peer.connect(address);
            peer.send(zmq::str_buffer("x"), zmq::send_flags::none);
            std::optional<Received> received;
            testing::wait_until([&] { return (received = receive_from_peer(socket, 1000, false)).has_value(); });
            return received->descriptor;
        }
        Socket socket;
        std::string address;
        GuardedPort port;
        zmq::socket_t peer;
    };
    std::atomic<bool> held{false};
    std::atomic<bool> followed{false};
    std::atomic<bool> ended{false};
    Connected other{context, guard};
    Connected link{context, guard};
    // The guard's thread stays in this call while the link's peer connects. It stays a little longer, so that follow()
    // comes before its next look at the ports.
    other.port.follow(other.connect(), [&] {
        held = true;
        static_cast<void>(testing::comes_true([&] { return followed.load(); }));
        std::this_thread::sleep_for(50ms);
    });
    other.peer.close();
    testing::wait_until([&] { return held.load(); });
    const int descriptor = link.connect();
    followed = true;
    link.port.follow(descriptor, [&] { ended = true; });
    BOOST_TEST(!ended);
    link.peer.close();
    testing::wait_until([&] { return ended.load(); });
}

BOOST_AUTO_TEST_CASE(a_week_of_heartbeats_weighs_nothing_and_a_week_of_silence_excuses_nothing) {
    HeartbeatBytes beating;
    HeartbeatBytes silent;
    std::uint64_t sent = 0;
    for (auto age = 0min; age < 7 * 24h; age += HeartbeatBytes::period) {
        sent += 20'000;
        beating.note(sent);
        silent.note(0);
    }
    BOOST_TEST(beating.rest_of(sent) == 0U);
    silent.note(10'000'000);
    BOOST_TEST(silent.rest_of(10'000'000) > 9'000'000U);
}

BOOST_AUTO_TEST_SUITE_END()
