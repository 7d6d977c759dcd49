// A test program in which several threads share one client, and call Client::send until standard input ends.
// Usage: senders NODES THREADS DEADLINE_MS
//
// Thread 1 sends "1 0", "1 1", and so on. It prints a line for each message whose outcome is not Durable, and finally
// "1 sent COUNT". Occasionally it pushes with a callback instead. The exit status is 1 if a callback ran on a sending
// thread.
#include <cstdio>
#include <format>
#include <print>
#include <thread>

#include "anel/client.hpp"

using namespace anel::client;

namespace {

thread_local bool is_sender = false;

void send_all(const std::stop_token& end, Client& client, int thread, std::chrono::milliseconds deadline) {
    is_sender = true;
    const auto callback = [](const Outcome&) {
        if (is_sender) std::_Exit(1);
    };
    int count = 0;
    while (!end.stop_requested()) {
        const auto text = std::format("{} {}", thread, count);
        if (count % 5 == 4 && client.push(text, 1, callback)) {
            ++count;
            continue;
        }
        const auto outcome = client.send(text, 1, deadline);
        if (std::holds_alternative<Unknown>(outcome)) std::print("{} unknown\n", text);
        if (const auto* refused = std::get_if<Refused>(&outcome)) std::print("{} {}\n", text, name_of(refused->code));
        else ++count;
    }
    std::print("{} sent {}\n", thread, count);
}

}  // namespace

int main(int count, char** arguments) {
    if (count != 4) return 2;
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    auto client = Client::open({.nodes = parse_nodes(arguments[1]).value()}).value();
    std::vector<std::jthread> threads;
    for (int thread = 0; thread < std::stoi(arguments[2]); ++thread) {
        threads.emplace_back(send_all, std::ref(client), thread, std::chrono::milliseconds{std::stoll(arguments[3])});
    }
    std::getchar();
    threads.clear();
    return client.close(std::chrono::minutes{1}) ? 0 : 3;
}
