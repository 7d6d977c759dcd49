// Anel as programs use it: each is a process, sends one message and waits for its ack.
#include <fmt/format.h>
#include <unistd.h>

#include <stdexcept>
#include <thread>
#include <zmq.hpp>

#include "anel/client.hpp"
#include "common/client_protocol.hpp"
#include "tests/bench/load/processes.hpp"

namespace anel::bench {
namespace {

/// Sends a request, and reads the answer that it must get.
template <class Answer>
void ask(zmq::socket_t& socket, const Bytes& request) {
    zmq::message_t frame;
    (void)socket.send(zmq::buffer(request));
    (void)socket.recv(frame);
    const auto reply = decode_reply({frame.data<std::byte>(), frame.size()});
    if (!reply || !*reply || !std::holds_alternative<Answer>(**reply)) throw std::runtime_error{"another answer came"};
}

}  // namespace

void run_library(const Load& load) {
    run_clients(load, [&](std::size_t number, Meter& meter) {
        client::Options options;
        for (std::size_t node = 0; node < load.ports.size(); ++node) options.nodes.push_back(load.address(node));
        options.first_node = (load.first + number) % load.ports.size();
        options.client_id = fmt::format("library-{}", ::getpid());
        client::Client sender{std::move(options)};
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            if (std::holds_alternative<client::Durable>(sender.send(payload, 1, std::chrono::minutes{1}))) return;
            throw std::runtime_error{"a message did not become durable: " +
                                     to_text(sender.last_error().value_or(anel::client::ClientError{}))};
        });
    });
}

void run_threads(const Load& load) {
    client::Options options;
    for (std::size_t node = 0; node < load.ports.size(); ++node) options.nodes.push_back(load.address(node));
    client::Client shared{std::move(options)};
    const auto send = [&](const std::string& payload) {
        if (!std::holds_alternative<client::Durable>(shared.send(payload, std::chrono::minutes{1})))
            throw std::runtime_error{"a message did not become durable"};
    };
    Meter meter{load};
    std::vector<std::jthread> threads;
    for (std::size_t number = 0; number < load.clients; ++number)
        threads.emplace_back([&, number] { send_one_by_one(load, number, meter, send); });
    threads.clear();
    meter.report();
}

void run_dealer(const Load& load) {
    run_clients(load, [&](std::size_t number, Meter& meter) {
        zmq::context_t context;
        zmq::socket_t socket{context, zmq::socket_type::dealer};
        socket.set(zmq::sockopt::linger, 0);
        socket.connect("tcp://" + load.address(number));
        const auto client_id = fmt::format("dealer-{}", ::getpid());
        ask<Welcome>(socket, encode(HelloRequest{client_id, Instance{1}, ClientSequence{0}}));
        ClientSequence sent;
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            sent = sent.next();
            ask<Ack>(socket, encode_push(client_id, Instance{1}, sent, {{1, payload}}));
        });
    });
}

}  // namespace anel::bench
