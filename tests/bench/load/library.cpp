// Anel clients that use the C++ library or a libzmq socket, and wait for each ack before they send again.
#include <unistd.h>

#include <algorithm>
#include <format>
#include <print>
#include <stdexcept>
#include <thread>
#include <zmq.hpp>

#include "anel/client.hpp"
#include "anel/reader.hpp"
#include "common/protocol/client_protocol.hpp"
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

client::Options options_of_process(const Load& load, std::size_t number) {
    client::Options options;
    options.nodes = load.addresses();
    options.first_node = (load.first + number) % load.ports.size();
    options.client_id = std::format("library-{}", ::getpid());
    return options;
}

}  // namespace

void run_library(const Load& load) {
    run_clients(load, [&](std::size_t number, Meter& meter) {
        auto sender = client::Client::open(options_of_process(load, number)).value();
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            if (std::holds_alternative<client::Durable>(sender.send(payload, 1, std::chrono::minutes{1}))) return;
            throw std::runtime_error{"a message did not become durable: " +
                                     to_text(sender.last_error().value_or(anel::client::ClientError{}))};
        });
    });
}

void run_first_acks(const Load& load) {
    using std::chrono::milliseconds;
    const auto begun = Clock::now();
    const auto timeout = std::chrono::ceil<milliseconds>(std::chrono::duration<double>{load.seconds});
    const auto sum_ms = run_processes(load.clients, [&](std::size_t number, Shared* all) {
        auto sender = client::Client::open(options_of_process(load, number)).value();
        const bool is_acked = std::holds_alternative<client::Durable>(sender.send(load.payload(), 1, timeout));
        const auto took = is_acked ? std::chrono::ceil<milliseconds>(Clock::now() - begun) : timeout;
        all[number].count = static_cast<std::uint64_t>(took.count());
        // Stay connected until all are done, because a client that exits would relieve the ring.
        for (std::size_t other = 0; other < load.clients; ++other) {
            while (all[other].count == 0) std::this_thread::sleep_for(std::chrono::seconds{2});
            all[number].count = std::max(all[number].count.load(), all[other].count.load());
        }
        ::_exit(0);  // The destructor could wait for the overloaded ring.
    });
    // Every process has counted the time of the slowest one.
    std::print("{{\"all_acked_ms\": {}}}\n", sum_ms / load.clients);
}

void run_threads(const Load& load) {
    client::Options options;
    options.nodes = load.addresses();
    auto shared = client::Client::open(std::move(options)).value();
    const auto process = ::getpid();
    run_client_threads(load, [&](std::size_t number, Meter& meter) {
        unsigned sent = 0;
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            constexpr std::chrono::minutes timeout{1};
            const auto outcome = load.idempotent
                                     ? shared.send(payload, timeout, std::format("{}-{}-{}", process, number, ++sent))
                                     : shared.send(payload, timeout);
            if (!std::holds_alternative<client::Durable>(outcome))
                throw std::runtime_error{"a message did not become durable"};
        });
    });
}

void run_reader(const Load& load) {
    const auto begun = Clock::now();
    auto reader = client::Reader::open({.feeds = load.addresses()}).value();
    for (std::size_t read = 0; read < load.batch; ++read) {
        if (reader.next(std::chrono::minutes{1}).value().value().payload.empty())
            throw std::runtime_error{"a message is empty"};
    }
    report_count(load.batch, std::chrono::duration<double>{Clock::now() - begun}.count());
}

void run_dealer(const Load& load) {
    run_clients(load, [&](std::size_t number, Meter& meter) {
        zmq::context_t context;
        zmq::socket_t socket{context, zmq::socket_type::dealer};
        socket.set(zmq::sockopt::linger, 0);
        socket.connect("tcp://" + load.address(number));
        const auto client_id = std::format("dealer-{}", ::getpid());
        ask<Welcome>(socket, encode(HelloRequest{client_id, Instance{1}, ClientSequence{0}}));
        ClientSequence sent;
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            sent = sent.next();
            ask<Ack>(socket, encode_push(client_id, Instance{1}, sent, {{1, payload}}));
        });
    });
}

}  // namespace anel::bench
