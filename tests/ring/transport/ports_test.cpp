// The client port, the control port, and the connections to other nodes.
#include <arpa/inet.h>
#include <dlfcn.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/test/unit_test.hpp>
#include <cstdlib>
#include <functional>
#include <random>
#include <thread>

#include "common/base/descriptor.hpp"
#include "common/os/clock.hpp"
#include "ring/transport/transport.hpp"
#include "tests/ring/transport/no_handshake_limit.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace std::chrono_literals;

namespace {

thread_local std::vector<std::string> bound_endpoints;

}  // namespace

/// Records each endpoint, and calls libzmq's own function.
extern "C" int zmq_bind(void* handle, const char* endpoint) {
    static const auto of_libzmq = reinterpret_cast<decltype(&zmq_bind)>(::dlsym(RTLD_NEXT, "zmq_bind"));
    bound_endpoints.emplace_back(endpoint);
    return of_libzmq(handle, endpoint);
}

namespace {

/// A port that is free now, below those that the system hands out by itself (32768 and more, ip_local_port_range): a test
/// that closes it for a moment gets it back.
std::uint16_t free_port() {
    static std::mt19937 random{std::random_device{}()};
    while (true) {
        const auto port = static_cast<std::uint16_t>(std::uniform_int_distribution{26'000, 32'000}(random));
        const Descriptor trial{socket(AF_INET, SOCK_STREAM, 0)};
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        at.sin_port = htons(port);
        if (bind(trial.get(), reinterpret_cast<sockaddr*>(&at), sizeof at) == 0) return port;
    }
}

/// Opens it with a free port for clients, and with another one if some other process was quicker.
std::unique_ptr<Transport> open_transport(zmq::context_t& context, TransportOptions options) {
    std::unique_ptr<Transport> transport;
    testing::wait_until([&] {
        options.client_port = free_port();
        auto opened = Transport::open(context, options);
        if (!opened && opened.error().code == ErrorCode::address_in_use) return false;
        BOOST_REQUIRE_MESSAGE(opened, error_text(opened));
        transport = std::move(*opened);
        return true;
    });
    return transport;
}

constexpr std::size_t client_frame_bytes = 100'000;

struct TestNode {
    TestNode(NodeId self, Incarnation incarnation, std::uint16_t control_port = 0, const ClientKeys& keys = {})
        : id{self} {
        const TransportOptions options{.self = self,
                                       .incarnation = incarnation,
                                       .bind_host = "127.0.0.1",
                                       .own_name = {},
                                       .own_host = "127.0.0.1",
                                       .control_port = control_port,
                                       .link_ports = {},
                                       .client_frame_bytes_max = client_frame_bytes,
                                       .link_frame_bytes_max = 1'000'000,
                                       .key = *new_key_pair(),
                                       .heartbeat = {.timeout = 2 * testing::timeout},
                                       .client_keys = keys};
        transport = open_transport(*context, options);
        client_port = parse_endpoint(transport->registration().clients)->port;
    }
    void turn() {
        transport->wait(5ms, {});
        transport->receive_from_ring(inputs);
        if (transport->newcomer_waits()) transport->nodes_are(living);
        while (transport->clients_waiting()) {
            auto arrived = transport->next_from_client();
            if (!arrived) break;
            clients.push_back(std::move(*arrived));
        }
    }
    NodeId id;
    std::uint16_t client_port = 0;
    std::unique_ptr<zmq::context_t> context = std::make_unique<zmq::context_t>();
    std::unique_ptr<Transport> transport;
    Registrations living;
    std::vector<Input> inputs;
    std::vector<ClientArrived> clients;
};

/// Lets the shells take turns until something has happened. @return false: it never did.
[[nodiscard]] bool until(const std::vector<TestNode*>& shells, const std::function<bool()>& happened) {
    return testing::eventually([&] {
        if (happened()) return true;
        for (auto* shell : shells) shell->turn();
        return false;
    });
}

/// Time for what should not happen.
void take_turns_for(const std::vector<TestNode*>& shells, std::chrono::milliseconds span) {
    for (const auto end = steady_now() + span; steady_now() < end;) {
        for (auto* shell : shells) shell->turn();
    }
}

zmq::socket_t connected(zmq::context_t& context, zmq::socket_type type, std::uint16_t port) {
    zmq::socket_t socket{context, type};
    socket.set(zmq::sockopt::linger, 0);
    socket.set(zmq::sockopt::rcvtimeo, testing::timeout_ms);
    socket.connect(tcp_address("127.0.0.1", port));
    return socket;
}

struct PortsFixture {
    zmq::context_t context;
    TestNode make(std::uint64_t id, std::uint64_t incarnation, std::uint16_t control_port = 0) {
        return {NodeId{id}, Incarnation{incarnation}, control_port};
    }
};

/// Each of them can read in the register that the other one lives. The first one has done so.
void introduce(TestNode& first, TestNode& second) {
    first.living = {{second.id, second.transport->registration()}};
    second.living = {{first.id, first.transport->registration()}};
    first.transport->nodes_are(first.living);
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(ports, PortsFixture)

BOOST_AUTO_TEST_CASE(control_messages_sent_before_the_connection_is_established_arrive) {
    auto zero = make(0, 10);
    auto one = make(1, 11);
    introduce(zero, one);
    zero.transport->perform(SendControl{NodeId{1}, Join{Epoch{4}}});
    BOOST_REQUIRE(until({&zero, &one}, [&] { return !one.inputs.empty(); }));
    const auto& arrived = std::get<ControlArrived>(one.inputs[0]);
    BOOST_TEST(arrived.from.value == 0);
    BOOST_TEST(arrived.incarnation.value == 10);
    BOOST_TEST((arrived.message == Control{Join{Epoch{4}}}));
}

BOOST_AUTO_TEST_CASE(a_restarted_node_is_reachable_again) {
    auto zero = make(0, 10);
    std::optional<TestNode> one{make(1, 11)};
    introduce(zero, *one);
    zero.transport->perform(SendControl{NodeId{1}, Join{Epoch{1}}});
    BOOST_REQUIRE(until({&zero, &*one}, [&] { return !one->inputs.empty(); }));
    one.reset();
    // No timeout can end a connection now. So the message arrives only if it does not wait for one.
    const testing::NoHandshakeLimit no_limit;
    one.emplace(make(1, 12));
    introduce(zero, *one);
    zero.transport->perform(SendControl{NodeId{1}, Join{Epoch{3}}});
    BOOST_REQUIRE(until({&zero, &*one}, [&] { return !one->inputs.empty(); }));
}

BOOST_AUTO_TEST_CASE(a_slow_node_gets_more_time_after_a_handshake_has_timed_out) {
    const Descriptor listener{socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)};
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    BOOST_REQUIRE(bind(listener.get(), reinterpret_cast<sockaddr*>(&at), size) == 0 && listen(listener.get(), 8) == 0);
    BOOST_REQUIRE(getsockname(listener.get(), reinterpret_cast<sockaddr*>(&at), &size) == 0);
    auto zero = make(0, 10);
    auto slow = zero.transport->registration();
    slow.nodes = to_text(Endpoint{"127.0.0.1", ntohs(at.sin_port)});
    zero.transport->nodes_are({{NodeId{1}, slow}});
    // It need not be the second connection: libzmq may connect again before the node has replaced the socket.
    std::vector<Descriptor> accepted;
    auto accepted_at = steady_now();
    BOOST_TEST(until({&zero}, [&] {
        zero.transport->perform(SendControl{NodeId{1}, Join{Epoch{1}}});
        if (Descriptor one{accept(listener.get(), nullptr, nullptr)}; one.valid()) {
            accepted.push_back(std::move(one));
            accepted_at = steady_now();
        }
        if (accepted.size() < 2 || steady_now() - accepted_at < 1500ms) return false;
        pollfd closed{accepted.back().get(), POLLRDHUP, 0};
        return poll(&closed, 1, 0) == 0;
    }));
}

// Here, a node with a different data folder has taken over the address of a known node.
BOOST_AUTO_TEST_CASE(a_node_is_not_mistaken_for_another_that_used_its_address) {
    auto zero = make(0, 10);
    std::optional<TestNode> one{make(1, 11, free_port())};
    introduce(zero, *one);
    const auto port = parse_endpoint(one->transport->registration().nodes)->port;
    one.reset();
    auto two = make(2, 12, port);
    zero.transport->perform(SendControl{NodeId{1}, Join{Epoch{1}}});
    take_turns_for({&zero, &two}, 100ms);
    introduce(zero, two);
    zero.transport->perform(SendControl{NodeId{2}, Join{Epoch{2}}});
    BOOST_REQUIRE(until({&zero, &two}, [&] { return !two.inputs.empty(); }));
    BOOST_TEST((std::get<ControlArrived>(two.inputs[0]).message == Control{Join{Epoch{2}}}));
    BOOST_TEST(two.transport->counters().control.received == 1);
}

BOOST_AUTO_TEST_CASE(a_node_is_ignored_until_it_appears_in_the_register) {
    auto zero = make(0, 10);
    auto one = make(1, 11);
    introduce(zero, one);
    const auto registered = std::exchange(one.living, {});
    zero.transport->perform(SendControl{NodeId{1}, Join{Epoch{1}}});
    BOOST_REQUIRE(until({&zero}, [&] {
        one.transport->wait(5ms, {});
        one.transport->receive_from_ring(one.inputs);
        return one.transport->newcomer_waits();
    }));
    one.transport->nodes_are({});
    take_turns_for({&zero, &one}, 300ms);
    BOOST_TEST(one.inputs.empty());
    one.living = registered;
    BOOST_REQUIRE(until({&zero, &one}, [&] { return !one.inputs.empty(); }));
}

BOOST_AUTO_TEST_CASE(a_link_is_advertised_with_the_current_address_of_our_host_name) {
    const auto transport = open_transport(context, {.self = NodeId{1},
                                                    .incarnation = Incarnation{11},
                                                    .bind_host = "127.0.0.1",
                                                    .own_name = "localhost",
                                                    .own_host = "127.0.0.9",
                                                    .link_ports = {},
                                                    .key = *new_key_pair()});
    std::vector<Input> inputs;
    LinkId link;
    const auto told = [&] {
        transport->perform(CloseLink{link});  // or a long wait would use up all sockets
        return transport->perform(BindLink{link = LinkId{link.value + 1}}, steady_now()).address;
    };
    BOOST_TEST(told().starts_with("tcp://127.0.0.9:"));
    BOOST_TEST(testing::eventually([&] {
        transport->wait(20ms, {});
        transport->receive_from_ring(inputs);
        return told().starts_with("tcp://127.0.0.1:");
    }));
}

BOOST_AUTO_TEST_CASE(a_port_that_is_in_use_is_reported) {
    auto one = make(1, 11);
    const auto port = parse_endpoint(one.transport->registration().nodes)->port;
    const auto second = Transport::open(context, {.self = NodeId{0},
                                                  .incarnation = Incarnation{9},
                                                  .bind_host = "127.0.0.1",
                                                  .own_name = {},
                                                  .own_host = "127.0.0.1",
                                                  .client_port = free_port(),
                                                  .control_port = port,
                                                  .link_ports = {},
                                                  .key = *new_key_pair()});
    BOOST_REQUIRE(!second);
    BOOST_TEST((second.error().code == ErrorCode::address_in_use));
    BOOST_TEST(second.error().message().find(std::to_string(port)) != std::string::npos);
}

BOOST_AUTO_TEST_CASE(without_a_configured_client_port_a_node_takes_the_next_free_one) {
    zmq::context_t other_context;
    const auto open = [&](zmq::context_t& of, std::uint64_t id) {
        auto opened = Transport::open(of, {.self = NodeId{id},
                                           .incarnation = Incarnation{id + 1},
                                           .bind_host = "127.0.0.1",
                                           .own_name = {},
                                           .own_host = "127.0.0.1",
                                           .link_ports = {},
                                           .key = *new_key_pair()});
        BOOST_REQUIRE_MESSAGE(opened, error_text(opened));
        return std::move(*opened);
    };
    const auto first = open(context, 0);
    const auto second = open(other_context, 1);
    const auto port_of = [](const Transport& node) { return parse_endpoint(node.registration().clients)->port; };
    BOOST_TEST(port_of(*first) >= 5001);
    BOOST_TEST(port_of(*second) > port_of(*first));
    BOOST_TEST(port_of(*second) < 5001 + limits::nodes_max);
}

BOOST_AUTO_TEST_CASE(dealer_and_req_sockets_both_get_replies) {
    auto zero = make(0, 10);
    auto dealer = connected(context, zmq::socket_type::dealer, zero.client_port);
    auto req = connected(context, zmq::socket_type::req, zero.client_port);
    dealer.send(zmq::str_buffer("from dealer"), zmq::send_flags::none);
    req.send(zmq::str_buffer("from req"), zmq::send_flags::none);
    BOOST_REQUIRE(until({&zero}, [&] { return zero.clients.size() == 2; }));
    for (const auto& arrived : zero.clients) {
        zero.transport->perform(ReplyClient{arrived.connection, TextOk{Sequence{7}}});
    }
    zmq::message_t answer;
    BOOST_REQUIRE(dealer.recv(answer));
    BOOST_TEST(answer.to_string() == "OK 7");
    BOOST_REQUIRE(req.recv(answer));
    BOOST_TEST(answer.to_string() == "OK 7");
}

// Regression: a client cannot reconnect with the same routing id while its dead connection appears to be alive. That
// can last for minutes after a network failure or a crash.
BOOST_AUTO_TEST_CASE(a_client_can_reconnect_with_its_routing_id_before_the_old_connection_closes) {
    auto zero = make(0, 10);
    const auto under_one_name = [&] {
        zmq::socket_t socket{context, zmq::socket_type::dealer};
        socket.set(zmq::sockopt::routing_id, "the same name");
        socket.set(zmq::sockopt::linger, 0);
        socket.set(zmq::sockopt::rcvtimeo, testing::timeout_ms);
        socket.set(zmq::sockopt::reconnect_ivl, -1);  // it would come back and take its name again
        socket.connect(tcp_address("127.0.0.1", zero.client_port));
        return socket;
    };
    auto first = under_one_name();
    first.send(zmq::str_buffer("first"), zmq::send_flags::none);
    BOOST_REQUIRE(until({&zero}, [&] { return zero.clients.size() == 1; }));
    auto second = under_one_name();
    second.send(zmq::str_buffer("second"), zmq::send_flags::none);
    BOOST_REQUIRE(until({&zero}, [&] { return zero.clients.size() == 2; }));
    BOOST_TEST(zero.clients[1].frame.text() == "second");
    zero.transport->perform(ReplyClient{zero.clients[1].connection, TextOk{Sequence{7}}});
    zmq::message_t answer;
    BOOST_REQUIRE(second.recv(answer));
    BOOST_TEST(answer.to_string() == "OK 7");
}

BOOST_AUTO_TEST_CASE(messages_of_too_many_frames_are_dropped_and_counted) {
    auto zero = make(0, 10);
    auto dealer = connected(context, zmq::socket_type::dealer, zero.client_port);
    for (int frames = 2; frames < 6; ++frames) {
        for (int frame = 1; frame < frames; ++frame) dealer.send(zmq::str_buffer("x"), zmq::send_flags::sndmore);
        dealer.send(zmq::str_buffer("y"), zmq::send_flags::none);
    }
    dealer.send(zmq::str_buffer("good"), zmq::send_flags::none);
    BOOST_REQUIRE(until({&zero}, [&] { return !zero.clients.empty(); }));
    BOOST_TEST(zero.clients[0].frame.text() == "good");
    BOOST_TEST(zero.transport->counters().clients.malformed == 4);
}

BOOST_AUTO_TEST_CASE(a_frame_over_the_limit_disconnects_only_its_sender) {
    auto zero = make(0, 10);
    auto bad = connected(context, zmq::socket_type::dealer, zero.client_port);
    auto good = connected(context, zmq::socket_type::dealer, zero.client_port);
    bad.send(zmq::message_t{client_frame_bytes + 1}, zmq::send_flags::none);
    good.send(zmq::message_t{client_frame_bytes}, zmq::send_flags::none);
    BOOST_REQUIRE(until({&zero}, [&] { return !zero.clients.empty(); }));
    BOOST_TEST(zero.clients[0].frame.size() == client_frame_bytes);
    take_turns_for({&zero}, 100ms);
    BOOST_TEST(zero.clients.size() == 1);
}

// Regression: a client that has disconnected, or does not read, blocks the node.
BOOST_AUTO_TEST_CASE(an_unresponsive_client_loses_its_connection_without_blocking_the_node) {
    auto zero = make(0, 10);
    {
        auto dealer = connected(context, zmq::socket_type::dealer, zero.client_port);
        dealer.set(zmq::sockopt::rcvhwm, 1);
        dealer.send(zmq::str_buffer("hello"), zmq::send_flags::none);
        BOOST_REQUIRE(until({&zero}, [&] { return !zero.clients.empty(); }));
        BOOST_REQUIRE(until({&zero}, [&] { return zero.transport->counters().connections == 1; }));
        const StatusReply large{std::string(100'000, 'x')};
        for (int count = 0; count < 2000; ++count) {
            zero.transport->perform(ReplyClient{zero.clients[0].connection, large});
        }
        BOOST_TEST(zero.transport->counters().clients.dropped > 0);  // and not one of them was waited for
    }
    // The guard hears of the end of a connection before the socket does.
    BOOST_REQUIRE(until({&zero}, [&] { return zero.transport->counters().connections == 0; }));
    BOOST_REQUIRE(testing::eventually([&] {
        zero.turn();
        return !zero.transport->perform(ReplyClient{zero.clients[0].connection, TextOk{Sequence{1}}});
    }));
    const auto dropped = zero.transport->counters().clients.dropped;
    zero.transport->perform(ReplyClient{zero.clients[0].connection, TextOk{Sequence{1}}});
    zero.transport->perform(ReplyClient{Connection{"nobody", {}}, TextOk{Sequence{1}}});
    BOOST_TEST(zero.transport->counters().clients.dropped == dropped + 2);
}

BOOST_AUTO_TEST_CASE(a_port_that_requires_keys_stays_closed_until_it_has_a_key_pair) {
    auto zero = make(0, 10);
    const auto plain = connected(context, zmq::socket_type::dealer, zero.client_port);
    BOOST_REQUIRE(until({&zero}, [&] { return zero.transport->counters().connections == 1; }));
    const auto key = *new_key_pair();
    ClientKeys keys{.needed = true, .clients = {{key.public_key, {"alice", {.ids = {"*"}}}}}, .own = {}};
    BOOST_TEST(!zero.transport->set_client_keys(keys));
    BOOST_TEST(zero.transport->counters().connections == 0U);
    zero.turn();
    BOOST_TEST(!zero.transport->perform(ReplyClient{Connection{"nobody", {}}, TextOk{Sequence{1}}}));

    keys.own = *new_key_pair();
    testing::wait_until([&] { return zero.transport->set_client_keys(keys).has_value(); });
    auto alice = open_socket(context, SocketKind::control_peer, 1000, {0ms, 0ms}, {key, keys.own->public_key});
    alice.raw().connect(tcp_address("127.0.0.1", zero.client_port));
    alice.raw().send(zmq::str_buffer("hello"), zmq::send_flags::none);
    BOOST_TEST(until({&zero}, [&] { return !zero.clients.empty(); }));
}

BOOST_AUTO_TEST_CASE(a_node_can_authenticate_peers_as_soon_as_it_listens) {
    const auto key = *new_key_pair();
    const ClientKeys keys{
        .needed = true, .clients = {{key.public_key, {"alice", {.ids = {"*"}}}}}, .own = *new_key_pair()};
    bound_endpoints.clear();
    TestNode zero{NodeId{0}, Incarnation{10}, 0, keys};
    BOOST_TEST(bound_endpoints.at(0) == "inproc://zeromq.zap.01");

    auto alice = open_socket(context, SocketKind::control_peer, 1000, {0ms, 0ms}, {key, keys.own->public_key});
    alice.raw().connect(tcp_address("127.0.0.1", zero.client_port));
    alice.raw().send(zmq::str_buffer("hello"), zmq::send_flags::none);
    BOOST_TEST(until({&zero}, [&] { return !zero.clients.empty(); }));
}

BOOST_AUTO_TEST_CASE(a_port_that_requires_keys_ignores_clients_with_custom_routing_ids) {
    auto zero = make(0, 10);
    const auto key = *new_key_pair();
    const ClientKeys keys{.needed = true, .clients = {{key.public_key, {"alice", {}}}}, .own = *new_key_pair()};
    testing::wait_until([&] { return zero.transport->set_client_keys(keys).has_value(); });
    auto alice = open_socket(context, SocketKind::control_peer, 1000, {0ms, 0ms}, {key, keys.own->public_key});
    alice.raw().set(zmq::sockopt::routing_id, "alice");
    alice.raw().connect(tcp_address("127.0.0.1", zero.client_port));
    alice.raw().send(zmq::str_buffer("hello"), zmq::send_flags::none);
    const auto refused = [&] { return zero.transport->refusals().counters().wrong_name; };
    BOOST_REQUIRE(until({&zero}, [&] { return refused() > 0 || !zero.clients.empty(); }));
    BOOST_TEST(zero.clients.empty());
}

BOOST_AUTO_TEST_CASE(generated_routing_ids_differ_after_each_restart) {
    const auto first_id = [&] {
        std::srand(1);  // as each process begins
        auto zero = make(0, 10);
        auto dealer = connected(context, zmq::socket_type::dealer, zero.client_port);
        dealer.send(zmq::str_buffer("hello"), zmq::send_flags::none);
        BOOST_REQUIRE(until({&zero}, [&] { return !zero.clients.empty(); }));
        return zero.clients.front().connection.routing_id;
    };
    BOOST_TEST((first_id() != first_id()));
}

BOOST_AUTO_TEST_CASE(a_port_accepts_only_status_requests_while_its_keys_are_stale) {
    auto zero = make(0, 10);
    BOOST_REQUIRE(
        zero.transport->set_client_keys({.clients = {}, .own = {}, .until = std::chrono::steady_clock::now()}));
    auto dealer = connected(context, zmq::socket_type::dealer, zero.client_port);
    dealer.send(zmq::str_buffer("hello"), zmq::send_flags::none);
    dealer.send(zmq::buffer(encode(StatusRequest{})), zmq::send_flags::none);
    BOOST_REQUIRE(until({&zero}, [&] { return !zero.clients.empty(); }));
    BOOST_REQUIRE(zero.clients.front().frame.text() != "hello");
    zmq::message_t answer;
    BOOST_REQUIRE(dealer.recv(answer));
    BOOST_TEST(answer.to_string().starts_with("ERR ledger_away"));
}

BOOST_AUTO_TEST_SUITE_END()
