// Links on the loopback interface: delivering messages, and detecting disconnects.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/test/unit_test.hpp>
#include <chrono>
#include <functional>
#include <list>
#include <thread>

#include "common/base/descriptor.hpp"
#include "common/os/address.hpp"
#include "ring/transport/links.hpp"
#include "ring/transport/wire/codec.hpp"
#include "ring/transport/zap_handler.hpp"
#include "tests/ring/transport/random_messages.hpp"
#include "tests/ring/transport/tcp_connect.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t bytes_max = 4 * 1024 * 1024;
/// No heartbeat ends a link while a test waits, so each drop has the cause that the test gave it.
constexpr Heartbeat slow_heartbeat{.timeout = 2 * testing::timeout};

LinkOptions options(const KeyPair& key, PortRange ports = {}) {
    return {.bind_host = "127.0.0.1",
            .ports = ports,
            .frame_bytes_max = bytes_max,
            .key = key,
            .heartbeat = slow_heartbeat};
}

/// Two nodes' links, and what came in at each.
struct LinksFixture {
    zmq::context_t context;
    Guard guard{{}};
    ZapHandler admission{context, guard.refusals()};
    KeyPair key_here = *new_key_pair();
    KeyPair key_there = *new_key_pair();
    Links here{context, guard, options(key_here)};
    Links there{context, guard, options(key_there)};
    std::vector<Input> at_here;
    std::vector<Input> at_there;

    void turn() {
        PollSet set;
        admission.watch(set);
        here.watch(set);
        there.watch(set);
        set.wait(20ms);
        admission.receive();
        if (admission.waits_for_register()) {
            admission.nodes_are(
                {{NodeId{1}, {.incarnation = {}, .nodes = {}, .clients = {}, .key = key_here.public_key}}});
        }
        here.receive(at_here);
        there.receive(at_there);
    }
    /// Takes turns until something has happened. @return false: it never did.
    [[nodiscard]] bool until(const std::function<bool()>& happened) {
        return testing::eventually([&] {
            if (happened()) return true;
            turn();
            return false;
        });
    }
    void take_turns_for(std::chrono::milliseconds span) {
        const auto end = std::chrono::steady_clock::now() + span;
        while (std::chrono::steady_clock::now() < end) turn();
    }
    /// A bare socket of the node whose links are `here`.
    Socket connected_to(const std::string& address) {
        auto socket =
            open_socket(context, SocketKind::link_out, bytes_max, slow_heartbeat, {key_here, key_there.public_key});
        socket.raw().connect(address.substr(0, address.find(' ')));
        return socket;
    }
};

template <class Kind>
std::vector<Kind> of(const std::vector<Input>& inputs) {
    std::vector<Kind> found;
    for (const auto& input : inputs) {
        if (const auto* one = std::get_if<Kind>(&input)) found.push_back(*one);
    }
    return found;
}

std::uint16_t port_of(const std::string& address) {
    return parse_endpoint(address.substr(6, address.find(' ') - 6))->port;
}

/// A TCP connection that does not speak ZeroMQ, until the end of its scope.
struct Intruder {
    int number = socket(AF_INET, SOCK_STREAM, 0);
    explicit Intruder(std::uint16_t port) { BOOST_REQUIRE(testing::connects(number, port)); }
    Intruder(const Intruder&) = delete;
    Intruder& operator=(const Intruder&) = delete;
    ~Intruder() { close(number); }
    void say(std::string_view text) const { BOOST_REQUIRE_GT(send(number, text.data(), text.size(), MSG_NOSIGNAL), 0); }
};

const LinkHello hello{Epoch{3}, NodeId{1}, Incarnation{5}};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(links, LinksFixture)

BOOST_AUTO_TEST_CASE(a_hello_sent_right_after_connecting_arrives_and_is_answered) {
    const auto address = there.bind(LinkId{1}, "127.0.0.1");
    here.connect(LinkId{7}, address);
    here.send(LinkId{7}, hello);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    const auto arrived = of<LinkArrived>(at_there);
    BOOST_REQUIRE_EQUAL(arrived.size(), 1);
    BOOST_TEST(arrived[0].link.value == 1);
    BOOST_TEST((arrived[0].message == LinkMessage{hello}));
    there.send(LinkId{1}, LinkWelcome{Epoch{3}, NodeId{2}, Incarnation{6}});
    BOOST_REQUIRE(until([&] { return !at_here.empty(); }));
    BOOST_TEST(of<LinkArrived>(at_here)[0].link.value == 7);
}

BOOST_AUTO_TEST_CASE(tokens_with_large_chunks_arrive_intact) {
    const auto seed = test::seed_or(6);
    BOOST_TEST_INFO_SCOPE("replay with ANEL_SEED=" << seed);
    test::RandomMessages random{seed};
    here.connect(LinkId{1}, there.bind(LinkId{1}, "127.0.0.1"));
    for (std::size_t count = 1; count <= 50; ++count) {
        const LinkMessage token = random.token();
        here.send(LinkId{1}, token);
        BOOST_REQUIRE(until([&] { return at_there.size() == count; }));
        BOOST_REQUIRE((test::merged(of<LinkArrived>(at_there).back().message) == test::merged(token)));
    }
}

/// libzmq ends the process where what is cut off is a message of several frames, and its other end goes at about the same
/// time. When exactly is a matter of microseconds, so it is tried at many moments.
BOOST_AUTO_TEST_CASE(a_link_may_be_closed_while_a_token_is_partly_sent) {
    constexpr std::uint64_t tries = 100;
    Bid bid{NodeId{0}, {}, {}};
    for (int chunk = 0; chunk < 40; ++chunk) {
        bid.entries.push_back({Round{1}, 50'000});
        bid.chunks.push_back(Blob::of(Bytes(50'000, std::byte{1})));
    }
    const auto token = test::token_with({bid});
    for (std::uint64_t number = 1; number <= tries; ++number) {
        here.connect(LinkId{number}, there.bind(LinkId{number}, "127.0.0.1"));
        here.send(LinkId{number}, hello);
        BOOST_REQUIRE(until([&] { return at_there.size() == number; }));
        // Nobody reads them, so the connection is full in the middle of one.
        for (int tokens = 0; tokens < 4; ++tokens) here.send(LinkId{number}, token);
        std::this_thread::sleep_for(std::chrono::microseconds{number % 50 * 40});
        if (number % 2 == 0) there.close(LinkId{number});
        here.close(LinkId{number});
        there.close(LinkId{number});
    }
    here.connect(LinkId{tries + 1}, there.bind(LinkId{tries + 1}, "127.0.0.1"));
    here.send(LinkId{tries + 1}, hello);
    BOOST_TEST(until([&] { return at_there.size() == tries + 1; }));
}

// Regression: a link to a dead peer appears to be alive, and the restarted peer is rejected.
BOOST_AUTO_TEST_CASE(closing_one_end_of_a_link_disconnects_the_other_at_once) {
    here.connect(LinkId{1}, there.bind(LinkId{2}, "127.0.0.1"));
    here.send(LinkId{1}, hello);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    here.close(LinkId{1});
    BOOST_REQUIRE(until([&] { return !of<LinkDropped>(at_there).empty(); }));
    BOOST_TEST(of<LinkDropped>(at_there)[0].link.value == 2);
    BOOST_TEST(at_here.empty());

    here.connect(LinkId{3}, there.bind(LinkId{4}, "127.0.0.1"));
    here.send(LinkId{3}, hello);
    BOOST_REQUIRE(until([&] { return of<LinkArrived>(at_there).size() == 2; }));
    there.close(LinkId{4});
    BOOST_REQUIRE(until([&] { return !of<LinkDropped>(at_here).empty(); }));
    BOOST_TEST(of<LinkDropped>(at_here)[0].link.value == 3);
}

BOOST_AUTO_TEST_CASE(messages_sent_before_a_close_arrive_before_the_disconnect_is_reported) {
    auto connected = connected_to(there.bind(LinkId{2}, "127.0.0.1"));
    auto& socket = connected.raw();
    // A link that is closed drops what libzmq has not sent yet. This socket sends all of it first.
    socket.set(zmq::sockopt::linger, testing::timeout_ms);
    socket.send(to_message(encode_link(hello)), zmq::send_flags::none);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    for (std::uint64_t hop = 1; hop <= 20; ++hop) {
        socket.send(to_message(encode_link(HopAck{Epoch{3}, Hop{hop}})), zmq::send_flags::none);
    }
    socket.close();
    BOOST_REQUIRE(until([&] { return !of<LinkDropped>(at_there).empty(); }));
    BOOST_TEST(at_there.size() == 22);
    BOOST_TEST(std::holds_alternative<LinkDropped>(at_there.back()));
}

BOOST_AUTO_TEST_CASE(a_failed_connection_attempt_is_reported_as_a_dropped_link) {
    const auto address = there.bind(LinkId{1}, "127.0.0.1");
    there.close(LinkId{1});
    BOOST_REQUIRE(
        until([&] { return !testing::connects(Descriptor{socket(AF_INET, SOCK_STREAM, 0)}.get(), port_of(address)); }));
    here.connect(LinkId{2}, address);
    BOOST_REQUIRE(until([&] { return !at_here.empty(); }));
    BOOST_TEST(of<LinkDropped>(at_here)[0].link.value == 2);
    const auto key = " " + key_there.public_key;
    for (const auto& bad : {std::string{}, "tcp://localhost:5000" + key, "inproc://x" + key, "tcp://127.0.0.1:0" + key,
                            std::string{"tcp://127.0.0.1:5000"}, std::string{"tcp://127.0.0.1:5000 nokey"}}) {
        at_here.clear();
        here.connect(LinkId{3}, bad);
        BOOST_REQUIRE(until([&] { return !at_here.empty(); }));
        BOOST_TEST(of<LinkDropped>(at_here)[0].link.value == 3);
    }
}

BOOST_AUTO_TEST_CASE(intruders_that_connect_and_disconnect_do_not_break_a_link) {
    const auto address = there.bind(LinkId{1}, "127.0.0.1");
    for (int count = 0; count < 5; ++count) {
        const Intruder stranger{port_of(address)};
        stranger.say("GET / HTTP/1.0\r\n\r\n");
    }
    here.connect(LinkId{2}, address);
    here.send(LinkId{2}, hello);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    for (int count = 0; count < 20; ++count) {
        const Intruder stranger{port_of(address)};
        stranger.say(std::string(1000, static_cast<char>(count)));
        take_turns_for(10ms);
    }
    here.send(LinkId{2}, HopAck{Epoch{3}, Hop{1}});
    BOOST_REQUIRE(until([&] { return at_there.size() == 2; }));
    BOOST_TEST(of<LinkDropped>(at_there).empty());
    BOOST_TEST(at_here.empty());
    here.close(LinkId{2});
    BOOST_REQUIRE(until([&] { return !of<LinkDropped>(at_there).empty(); }));
}

BOOST_AUTO_TEST_CASE(a_flood_of_intruders_does_not_disconnect_a_busy_nodes_peer) {
    const auto address = there.bind(LinkId{1}, "127.0.0.1");
    here.connect(LinkId{2}, address);
    here.send(LinkId{2}, hello);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    std::list<Intruder> crowd;
    for (int count = 0; count < 60; ++count) crowd.emplace_back(port_of(address));
    testing::wait_until([&] { return guard.counters().refused >= 60 - 16; });
    here.send(LinkId{2}, HopAck{Epoch{3}, Hop{1}});
    BOOST_REQUIRE(until([&] { return at_there.size() == 2; }));
    BOOST_TEST(of<LinkDropped>(at_there).empty());
}

BOOST_AUTO_TEST_CASE(intruders_from_the_peers_own_address_do_not_disconnect_the_peer) {
    const auto address = there.bind(LinkId{1}, "127.0.0.1");
    std::vector<Descriptor> low(100);
    for (auto& one : low) one = Descriptor{socket(AF_INET, SOCK_STREAM, 0)};
    here.connect(LinkId{2}, address);
    here.send(LinkId{2}, hello);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    low.resize(1);
    const sockaddr_in elsewhere{AF_INET, 0, {htonl(INADDR_LOOPBACK + 1)}, {}};
    BOOST_REQUIRE(bind(low[0].get(), reinterpret_cast<const sockaddr*>(&elsewhere), sizeof elsewhere) == 0);
    BOOST_REQUIRE(testing::connects(low[0].get(), port_of(address)));
    std::list<Intruder> crowd;
    for (int count = 0; count < 30; ++count) crowd.emplace_back(port_of(address));
    BOOST_REQUIRE(until([&] { return guard.counters().refused > 0; }));
    here.send(LinkId{2}, HopAck{Epoch{3}, Hop{1}});
    BOOST_REQUIRE(until([&] { return at_there.size() == 2; }));
    BOOST_TEST(of<LinkDropped>(at_there).empty());
}

// Regression: an intruder impersonates a node, with no key, an unregistered key, or the key of an earlier incarnation.
// Here, the intruder has replaced the predecessor at the TCP level, and even knows this node's public key.
BOOST_AUTO_TEST_CASE(an_intruder_that_connects_first_does_not_become_the_peer) {
    const auto address = there.bind(LinkId{1}, "127.0.0.1");
    Links stranger{context, guard, options(*new_key_pair())};
    zmq::socket_t plain{context, zmq::socket_type::pair};
    plain.set(zmq::sockopt::linger, 0);
    plain.connect(address.substr(0, address.find(' ')));
    plain.send(to_message(encode_link(hello)), zmq::send_flags::dontwait);
    stranger.connect(LinkId{5}, address);
    stranger.send(LinkId{5}, hello);
    BOOST_REQUIRE(until([&] { return guard.refusals().counters().no_node > 0; }));
    BOOST_TEST(at_there.empty());
    here.connect(LinkId{2}, address);
    here.send(LinkId{2}, hello);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    BOOST_TEST(std::holds_alternative<LinkArrived>(at_there[0]));
    BOOST_TEST(there.counters().received == 1);
}

BOOST_AUTO_TEST_CASE(an_unreadable_message_is_counted_and_the_next_one_is_received) {
    auto connected = connected_to(there.bind(LinkId{1}, "127.0.0.1"));
    auto& socket = connected.raw();
    socket.send(zmq::str_buffer("rubbish"), zmq::send_flags::sndmore);
    socket.send(zmq::str_buffer("more"), zmq::send_flags::none);
    auto good = to_message(encode_link(hello));
    socket.send(good, zmq::send_flags::none);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    BOOST_TEST(there.counters().malformed == 1);
    BOOST_TEST(there.counters().received == 1);
}

BOOST_AUTO_TEST_CASE(a_frame_over_the_limit_closes_the_link) {
    auto connected = connected_to(there.bind(LinkId{1}, "127.0.0.1"));
    auto& socket = connected.raw();
    auto good = to_message(encode_link(hello));
    socket.send(good, zmq::send_flags::none);
    BOOST_REQUIRE(until([&] { return !at_there.empty(); }));
    socket.send(zmq::message_t{bytes_max + 1}, zmq::send_flags::none);
    BOOST_REQUIRE(until([&] { return !of<LinkDropped>(at_there).empty(); }));
}

// Regression: a port that is already in use keeps a node out of the ring.
BOOST_AUTO_TEST_CASE(links_bind_only_within_their_configured_port_range) {
    for (int attempt = 0; attempt < 10; ++attempt) {
        std::uint16_t first = 0;
        {
            zmq::context_t of_probe;  // its end waits until libzmq has closed the port
            Links probe{of_probe, guard, options(key_here)};
            first = port_of(probe.bind(LinkId{1}, "127.0.0.1"));
        }
        Links ranged{context, guard, options(key_here, {first, static_cast<std::uint16_t>(first + 1)})};
        std::set<std::uint16_t> ports;
        for (std::uint64_t link = 1; link <= 2; ++link) {
            const auto address = ranged.bind(LinkId{link}, "127.0.0.1");
            if (!address.empty()) ports.insert(port_of(address));
        }
        for (const auto port : ports) BOOST_TEST((port == first || port == first + 1));
        if (ports.size() < 2) continue;  // somebody else on this machine has one of the two
        BOOST_TEST(ranged.bind(LinkId{0}, "127.0.0.1").empty());
        BOOST_TEST((ranged.bind_error().code == ErrorCode::address_in_use));
        return;
    }
    BOOST_FAIL("no two neighbouring ports are free");
}

/// A link needs three sockets: its own, and both ends of its monitor.
BOOST_AUTO_TEST_CASE(binding_a_link_fails_if_there_are_too_few_sockets) {
    for (const int sockets_max : {1, 2, 3}) {
        zmq::context_t small{1, sockets_max};
        const zmq::socket_t taken{small, zmq::socket_type::pair};
        Links few{small, guard, options(key_here)};
        BOOST_TEST(few.bind(LinkId{1}, "127.0.0.1").empty());
        BOOST_TEST(few.bind_error().message().starts_with("it cannot open a link port ("));
    }
}

BOOST_AUTO_TEST_SUITE_END()
