// Anel as programs use it: each has a Client of its own, sends one message and waits for its ack.
#include <fmt/format.h>
#include <unistd.h>

#include <future>
#include <stdexcept>

#include "client/client.hpp"
#include "tests/bench/load/load.hpp"

namespace anel::bench {
namespace {

void send_one_by_one(const Load& load, std::size_t number, Meter& meter) {
    client::Options options;
    for (const auto port : load.ports) options.nodes.push_back(fmt::format("{}:{}", load.host, port));
    options.first_node = number % load.ports.size();
    options.client_id = fmt::format("library-{}-{}", ::getpid(), number);
    client::Client sender{std::move(options)};
    const std::string payload(load.size, 'x');
    while (!meter.over()) {
        const auto begun = Clock::now();
        if (!std::holds_alternative<client::Durable>(sender.send(payload, 1, std::chrono::minutes{1}))) {
            throw std::runtime_error{"a message did not become durable: " +
                                     to_text(sender.last_error().value_or(anel::client::ClientError{}))};
        }
        meter.acked(number, 1);
        meter.took(number, Clock::now() - begun);
    }
}

}  // namespace

void run_library(const Load& load) {
    Meter meter{load};
    std::vector<std::future<void>> senders;
    for (std::size_t number = 0; number < load.clients; ++number) {
        senders.push_back(std::async(std::launch::async, [&, number] { send_one_by_one(load, number, meter); }));
    }
    for (auto& sender : senders) sender.get();
    meter.report();
}

}  // namespace anel::bench
