// How our sockets differ from libzmq's defaults.
#include <boost/test/unit_test.hpp>
#include <chrono>
#include <tuple>

#include "ring/transport/frames.hpp"
#include "ring/transport/sockets.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(sockets)

namespace {

bool waits_for_message(Socket& socket) {
    PollSet set;
    bool ready = false;
    set.add(socket, ready);
    set.wait(testing::timeout);
    return ready;
}

}  // namespace

/// Two answers have room here. A peer that reads each before it asks again never meets a queue that is full, also when
/// it is so quick that the next question is there before the one who answers looks up.
BOOST_AUTO_TEST_CASE(a_peer_that_reads_its_replies_promptly_loses_none) {
    zmq::context_t context;
    auto server = open_socket(context, SocketKind::client_port, 1000);
    server.raw().set(zmq::sockopt::sndhwm, 2);
    server.raw().bind("tcp://127.0.0.1:*");
    Socket reader{zmq::socket_t{context, zmq::socket_type::dealer}};
    reader.raw().set(zmq::sockopt::linger, 0);
    reader.raw().connect(server.raw().get(zmq::sockopt::last_endpoint));
    zmq::pollitem_t standing{reader.raw().handle(), 0, ZMQ_POLLOUT, 0};
    BOOST_REQUIRE_EQUAL(zmq::poll(&standing, 1, testing::timeout), 1);

    for (int question = 0; question < 50; ++question) {
        zmq::message_t frame{std::string{"?"}};
        BOOST_REQUIRE(reader.send(frame));
    }
    for (int answer = 0; answer < 50; ++answer) {
        zmq::message_t from;
        zmq::message_t question;
        while (!server.receive(from)) BOOST_REQUIRE(waits_for_message(server));
        BOOST_REQUIRE(server.receive(question));
        zmq::message_t text{std::string{"!"}};
        BOOST_REQUIRE_MESSAGE(server.send(from, zmq::send_flags::sndmore), "no room for answer " << answer);
        BOOST_REQUIRE(server.send(text));
        zmq::message_t got;
        while (!reader.receive(got)) BOOST_REQUIRE(waits_for_message(reader));
    }
}

/// A client with a key whose message told neither its connection nor its key would be taken for a stranger.
BOOST_AUTO_TEST_CASE(a_received_message_identifies_its_connection_even_after_a_poll) {
    zmq::context_t context;
    auto server = open_socket(context, SocketKind::client_port, 1000);
    server.raw().bind("tcp://127.0.0.1:*");
    zmq::socket_t client{context, zmq::socket_type::dealer};
    client.set(zmq::sockopt::linger, 0);
    client.connect(server.raw().get(zmq::sockopt::last_endpoint));
    client.send(zmq::str_buffer("?"), zmq::send_flags::none);
    // The new connection ends a wait, too. At the last question libzmq looks at the message.
    while ((server.raw().get(zmq::sockopt::events) & ZMQ_POLLIN) == 0) BOOST_REQUIRE(waits_for_message(server));
    const auto received = receive_frames(server, 2, 1000);
    BOOST_REQUIRE(received);
    BOOST_TEST(received->descriptor >= 0);
}

BOOST_AUTO_TEST_CASE(no_socket_sends_zeromq_heartbeats) {
    zmq::context_t context;
    const NodeKeys keys{*new_key_pair(), new_key_pair()->public_key};
    for (const auto& [kind, unacked_ms_max] : {std::pair{SocketKind::client_port, 0},
                                               {SocketKind::feed_port, 20'000},
                                               {SocketKind::control_port, 0},
                                               {SocketKind::control_peer, 3000},
                                               {SocketKind::link_in, 0},
                                               {SocketKind::link_out, 0}}) {
        auto socket = open_socket(context, kind, 1000, {.every = 1000ms, .timeout = 3000ms}, keys);
        BOOST_TEST(socket.raw().get(zmq::sockopt::heartbeat_ivl) == 0);
        BOOST_TEST(socket.raw().get(zmq::sockopt::tcp_keepalive) == 1);
        BOOST_TEST(socket.raw().get(zmq::sockopt::tcp_maxrt) == unacked_ms_max);
    }
}

// Regression: heartbeats waited behind a large token, and closed every link whose hop took longer than their timeout.
BOOST_AUTO_TEST_CASE(links_use_tcp_keepalive_instead_of_heartbeats) {
    zmq::context_t context;
    const NodeKeys keys{*new_key_pair(), new_key_pair()->public_key};
    for (const auto kind : {SocketKind::link_in, SocketKind::link_out}) {
        auto link = open_socket(context, kind, 1000, {.every = 1000ms, .timeout = 3000ms}, keys);
        BOOST_TEST(link.raw().get(zmq::sockopt::heartbeat_ivl) == 0);
        BOOST_TEST(link.raw().get(zmq::sockopt::tcp_keepalive_idle) == 1);
        BOOST_TEST(link.raw().get(zmq::sockopt::tcp_keepalive_cnt) == 3);
    }
}

BOOST_AUTO_TEST_CASE(sockets_between_nodes_cannot_be_opened_without_encryption_keys) {
    zmq::context_t context;
    const NodeKeys keys{*new_key_pair(), new_key_pair()->public_key};
    for (const auto kind :
         {SocketKind::control_port, SocketKind::control_peer, SocketKind::link_in, SocketKind::link_out}) {
        auto socket = open_socket(context, kind, 1000, {}, keys);
        BOOST_TEST(socket.raw().get(zmq::sockopt::mechanism) == ZMQ_CURVE);
        BOOST_CHECK_THROW(std::ignore = open_socket(context, kind, 1000), zmq::error_t);
    }
}

/// libzmq lets everybody in then, unless it is told not to.
BOOST_AUTO_TEST_CASE(a_node_without_a_zap_handler_rejects_every_peer) {
    zmq::context_t context;
    const auto key = *new_key_pair();
    for (const auto& [bound_kind, kind] : {std::pair{SocketKind::link_in, SocketKind::link_out},
                                           std::pair{SocketKind::control_port, SocketKind::control_peer}}) {
        auto bound = open_socket(context, bound_kind, 1000, {}, {key, {}});
        bound.raw().bind("tcp://127.0.0.1:*");
        auto other = open_socket(context, kind, 1000, {}, {*new_key_pair(), key.public_key});
        Monitor monitor{context, other.raw()};
        other.raw().connect(bound.raw().get(zmq::sockopt::last_endpoint));
        zmq::message_t frame{std::string{"?"}};
        std::ignore = other.send(frame);  // false if the refusal is here already
        std::optional<MonitorEvent> event;
        do {
            BOOST_REQUIRE(waits_for_message(monitor.socket()));
            event = monitor.next();
            BOOST_REQUIRE((!event || event->event != ConnectionEvent::greeted));
        } while (!event || event->event != ConnectionEvent::closed);
        BOOST_TEST(!bound.receive(frame));
    }
}

BOOST_AUTO_TEST_CASE(a_slow_handshake_is_not_aborted) {
    zmq::context_t context;
    const auto key = *new_key_pair();
    for (const auto kind : {SocketKind::client_port, SocketKind::feed_port, SocketKind::control_port,
                            SocketKind::link_in, SocketKind::link_out}) {
        auto socket = open_socket(context, kind, 1000, {}, {key, key.public_key});
        BOOST_TEST(socket.raw().get(zmq::sockopt::handshake_ivl) >= 30'000);
        BOOST_TEST(socket.raw().get(zmq::sockopt::connect_timeout) == 0);
    }
}

BOOST_AUTO_TEST_CASE(links_have_a_dedicated_libzmq_io_thread) {
    zmq::context_t context{socket_threads};
    const auto key = *new_key_pair();
    const auto threads_of = [&](SocketKind kind) {
        const auto threads =
            open_socket(context, kind, 1000, {}, {key, key.public_key}).raw().get(zmq::sockopt::affinity);
        BOOST_TEST(threads != 0U);  // which would mean all of them
        return threads;
    };
    const auto of_links = threads_of(SocketKind::link_in) | threads_of(SocketKind::link_out);
    for (const auto kind :
         {SocketKind::client_port, SocketKind::feed_port, SocketKind::control_port, SocketKind::control_peer}) {
        BOOST_TEST((threads_of(kind) & of_links) == 0U);
    }
}

BOOST_AUTO_TEST_SUITE_END()
