// Tests the guard, which protects a node's ports by closing connections that exceed a limit.
#include <netinet/in.h>
#include <sys/mman.h>

#include <boost/test/unit_test.hpp>
#include <format>
#include <thread>

#include "ring/transport/frames.hpp"
#include "ring/transport/key_pair.hpp"
#include "ring/transport/transport.hpp"
#include "tests/ring/transport/tcp_connect.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(guard)

namespace {

/// Takes the port's next turn, when it has news.
std::optional<ClientArrived> next_of(ClientPort& port) {
    PollSet set;
    port.watch(set);
    set.wait(testing::timeout);
    return port.next();
}

/// It does not connect again after it was cut.
zmq::socket_t peer_of(zmq::context_t& context, std::uint16_t port) {
    zmq::socket_t socket{context, zmq::socket_type::dealer};
    socket.set(zmq::sockopt::linger, 0);
    socket.set(zmq::sockopt::reconnect_ivl, -1);
    socket.connect(tcp_address("127.0.0.1", port));
    return socket;
}

/// A plain TCP socket at 127.0.0.`host`.
struct Stranger {
    explicit Stranger(std::uint32_t host) {
        const sockaddr_in own{AF_INET, 0, {htonl(INADDR_LOOPBACK - 1 + host)}, {}};
        BOOST_REQUIRE(bind(tcp.get(), reinterpret_cast<const sockaddr*>(&own), sizeof own) == 0);
    }
    /// Returns when the port has accepted it.
    void connect(std::uint16_t port) const {
        BOOST_REQUIRE(testing::connects(tcp.get(), port));
        BOOST_REQUIRE(is_sent_more());
    }
    /// Greets as a client with a key does. Returns when the port, which has no keys, has closed the connection.
    void offer_a_key() const {
        std::string greeting{"\xff\0\0\0\0\0\0\0\0\x7f\3\0CURVE", 17};
        greeting.resize(64);
        BOOST_REQUIRE(write(tcp.get(), greeting.data(), greeting.size()) == 64);
        testing::wait_until([&] { return !is_sent_more(); });
    }
    [[nodiscard]] bool is_sent_more() const {
        char byte = 0;
        return read(tcp.get(), &byte, 1) == 1;
    }
    Descriptor tcp{::socket(AF_INET, SOCK_STREAM, 0)};
};

/// A port that admits every key, with one client and one connection that has not begun its handshake.
struct EncryptedPort {
    explicit EncryptedPort(ClientBounds bounds) : guard{bounds} {
        const auto pair = new_key_pair().value();
        socket.raw().set(zmq::sockopt::curve_server, true);
        socket.raw().set(zmq::sockopt::curve_secretkey, pair.secret);
        port.emplace(guard, context, socket, Endpoint{"127.0.0.1", 0}, 10, &connections);
        client.set(zmq::sockopt::linger, 0);
        client.set(zmq::sockopt::reconnect_ivl, -1);
        client.set(zmq::sockopt::curve_serverkey, pair.public_key);
        client.set(zmq::sockopt::curve_publickey, pair.public_key);
        client.set(zmq::sockopt::curve_secretkey, pair.secret);
        // The guard's thread stands still during this call, so it cannot apply a low limit to the client's handshake.
        port->when_ended(-1, [&] {
            client.connect(tcp_address("127.0.0.1", port->port()));
            BOOST_REQUIRE(serves_client());
        });
        stranger.connect(port->port());
        testing::wait_until([&] { return connections == 2; });
    }
    bool serves_client() {
        client.send(zmq::buffer(std::string(50'000, 'x')), zmq::send_flags::dontwait);
        return testing::eventually([&] { return receive_from_peer(socket, 100'000).has_value(); });
    }

    zmq::context_t context;
    Guard guard;
    std::atomic<std::uint64_t> connections{0};
    Socket socket = open_socket(context, SocketKind::client_port, 100'000);
    std::optional<GuardedPort> port;
    zmq::socket_t client{context, zmq::socket_type::dealer};
    Stranger stranger{2};
};

}  // namespace

BOOST_AUTO_TEST_CASE(only_unauthenticated_connections_are_limited_to_the_size_of_a_handshake) {
    EncryptedPort world{{.handshake_bytes = 5}};
    BOOST_REQUIRE(write(world.stranger.tcp.get(), "\xff\0\0\0\0\0\0\0\0\x7f", 10) == 10);  // how every greeting begins
    testing::wait_until([&] { return world.connections == 1; });
    BOOST_TEST(world.guard.refusals().take_lines().at(0).find("sent too much") != std::string::npos);
    BOOST_TEST(world.serves_client());
}

BOOST_AUTO_TEST_CASE(the_memory_limit_closes_unauthenticated_connections_first) {
    constexpr std::size_t headroom = 100'000'000;
    EncryptedPort world{{.memory_bytes = resident_bytes() + headroom, .time_to_free = 1h}};
    void* ballast = mmap(nullptr, 3 * headroom, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    testing::wait_until([&] { return world.guard.counters().cut > 0 && world.connections < 2; });
    BOOST_TEST(world.serves_client());
    BOOST_TEST(world.guard.counters().cut == 1U);
    munmap(ballast, 3 * headroom);
}

BOOST_AUTO_TEST_CASE(the_memory_limit_disconnects_clients_but_never_nodes) {
    zmq::context_t context;
    Guard guard{{.memory_bytes = 1}};
    std::atomic<std::uint64_t> connections{0};
    ClientCounters counters;
    auto link = open_socket(context, SocketKind::client_port, 1000);
    const GuardedPort for_nodes{guard, context, link, {"127.0.0.1", 0}, 10, nullptr};
    auto node = peer_of(context, for_nodes.port());
    const auto is_heard = [&] {
        node.send(zmq::str_buffer("x"), zmq::send_flags::dontwait);
        return testing::eventually([&] { return receive_from_peer(link, 1000).has_value(); });
    };
    BOOST_REQUIRE(is_heard());
    const ClientPort::Options options{SocketKind::client_port, 1000, guard, 10, connections};
    const ClientPort one{context, {"127.0.0.1", 0}, options, counters};
    const ClientPort other{context, {"127.0.0.1", 0}, options, counters};
    const std::array clients{peer_of(context, one.port()), peer_of(context, other.port())};
    testing::wait_until([&] { return guard.counters().cut == 2 && connections == 0; });
    BOOST_TEST(is_heard());
}

BOOST_AUTO_TEST_CASE(the_connection_limit_evicts_silent_connections_but_not_active_ones) {
    zmq::context_t context;
    Guard guard{{}};
    std::atomic<std::uint64_t> connections{0};
    ClientCounters counters;
    ClientPort port{context, {"127.0.0.1", 0}, {SocketKind::client_port, 1000, guard, 2, connections}, counters};
    const auto speak = [&](zmq::socket_t& client) {
        client.send(zmq::str_buffer("x"), zmq::send_flags::dontwait);
        testing::wait_until([&] { return next_of(port).has_value(); });
    };
    const auto wait_for_refusals = [&](std::uint64_t count) {
        testing::wait_until([&] { return guard.counters().refused == count && connections == 2; });
    };
    auto first = peer_of(context, port.port());
    speak(first);
    const auto silent = peer_of(context, port.port());
    wait_for_refusals(0);
    auto second = peer_of(context, port.port());
    speak(second);
    wait_for_refusals(1);
    const auto late = peer_of(context, port.port());
    wait_for_refusals(2);
    speak(first);
    speak(second);
}

BOOST_AUTO_TEST_CASE(a_message_with_too_many_frames_is_dropped_gradually_and_counted_once) {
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

BOOST_AUTO_TEST_CASE(a_connection_that_the_guard_has_not_seen_yet_is_not_considered_closed) {
    zmq::context_t context;
    Guard guard{{}};
    struct Connected {
        Connected(zmq::context_t& context, Guard& guard)
            : socket{open_socket(context, SocketKind::client_port, 1000)},
              port{guard, context, socket, {"127.0.0.1", 0}, 10, nullptr},
              peer{context, zmq::socket_type::dealer} {}
        /// @return the descriptor of the new connection
        int connect() {
            peer.set(zmq::sockopt::linger, 0);
            peer.connect(tcp_address("127.0.0.1", port.port()));
            peer.send(zmq::str_buffer("x"), zmq::send_flags::none);
            std::optional<Received> received;
            testing::wait_until([&] { return (received = receive_from_peer(socket, 1000)).has_value(); });
            return received->descriptor;
        }
        Socket socket;
        GuardedPort port;
        zmq::socket_t peer;
    };
    std::atomic<bool> held{false};
    std::atomic<bool> followed{false};
    std::atomic<bool> ended{false};
    Connected other{context, guard};
    Connected link{context, guard};
    // The guard's thread stays in this call while the link's peer connects. It stays a little longer, so that when_ended()
    // comes before its next poll of the ports.
    other.port.when_ended(other.connect(), [&] {
        held = true;
        static_cast<void>(testing::eventually([&] { return followed.load(); }));
        std::this_thread::sleep_for(50ms);
    });
    other.peer.close();
    testing::wait_until([&] { return held.load(); });
    const int descriptor = link.connect();
    followed = true;
    link.port.when_ended(descriptor, [&] { ended = true; });
    BOOST_TEST(!ended);
    link.peer.close();
    testing::wait_until([&] { return ended.load(); });
}

// The monitor of libzmq 4.3.4 names the descriptor and our own address. Only its draft API has the peer's.
BOOST_AUTO_TEST_CASE(a_refusal_is_not_logged_under_the_address_of_the_next_connection) {
    zmq::context_t context;
    Guard guard{{}};
    std::atomic<std::uint64_t> connections{0};
    auto socket = open_socket(context, SocketKind::client_port, 1000);
    GuardedPort port{guard, context, socket, {"127.0.0.1", 0}, 10, &connections};
    const Stranger refused{2};
    const Stranger next{3};
    // No connection has this descriptor, so the function is called at once, while the guard's thread stands still.
    port.when_ended(-1, [&] {
        refused.connect(port.port());
        refused.offer_a_key();
        next.connect(port.port());
    });
    testing::wait_until([&] { return guard.refusals().counters().bad_handshakes == 1 && connections == 1; });
    BOOST_TEST(guard.refusals().take_lines().at(0).substr(0, 10) == "refused -:");
}

BOOST_AUTO_TEST_CASE(a_messages_source_address_is_known_even_after_its_connection_closes) {
    zmq::context_t context;
    Guard guard{{}};
    std::atomic<std::uint64_t> connections{0};
    PublicPort port{context, {"127.0.0.1", 0}, {SocketKind::feed_port, 1000, guard, 10, connections}, {}};
    {
        zmq::context_t of_reader;  // its end waits until the message is sent
        zmq::socket_t reader{of_reader, zmq::socket_type::dealer};
        reader.connect(std::format("tcp://127.0.0.2:0;127.0.0.1:{}", port.port()));
        reader.send(zmq::str_buffer("x"), zmq::send_flags::none);
        testing::wait_until([&] { return connections == 1; });
    }
    testing::wait_until([&] { return connections == 0; });
    PollSet set;
    port.watch(set);
    set.wait(testing::timeout);
    BOOST_TEST(without_ipv4_mapping(port.receive().value().address) == "127.0.0.2");
}

BOOST_AUTO_TEST_CASE(a_wrong_socket_type_gets_its_hint_after_a_message_that_was_read_late) {
    zmq::context_t context;
    Guard guard{{}};
    std::atomic<std::uint64_t> connections{0};
    auto socket = open_socket(context, SocketKind::client_port, 1000);
    GuardedPort port{guard, context, socket, {"127.0.0.1", 0}, 10, &connections};
    zmq::socket_t peer{context, zmq::socket_type::pair};
    peer.set(zmq::sockopt::reconnect_ivl, -1);
    // Any descriptor that the connection gets has delivered a message before.
    for (int descriptor = 0; descriptor < 1024; ++descriptor) guard.heard(descriptor);
    peer.connect(tcp_address("127.0.0.1", port.port()));
    std::vector<std::string> lines;
    testing::wait_until([&] { return !(lines = guard.refusals().take_lines()).empty(); });
    BOOST_TEST(lines.front().contains("use REQ instead"));
}

BOOST_AUTO_TEST_SUITE_END()
