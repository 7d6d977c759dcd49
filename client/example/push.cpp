// Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all lines are
// durable.
// Usage: push 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
// If the ring uses keys, set ANEL_KEY to the key file.
#include <anel/client.hpp>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

[[noreturn]] void fail(const std::string& why) {
    std::cerr << why << '\n';
    std::_Exit(1);
}

int main(int argc, char** argv) {
    using namespace anel::client;
    using namespace std::chrono;
    if (argc != 3) {
        std::cerr << "usage: push NODES CLIENT_ID <lines\n";
        return 2;
    }
    bool all_durable = true;
    Options options{.nodes = parse_nodes(argv[1]).value(), .client_id = argv[2]};
    if (const char* key = std::getenv("ANEL_KEY"); key != nullptr && *key != 0) options.key_file = key;
    options.on_settled = [&](const Settled& settled) {
        if (const auto* refused = std::get_if<Refused>(&settled.outcome)) fail(to_text(*refused));
        if (!std::holds_alternative<Durable>(settled.outcome)) all_durable = false;
    };
    options.on_lost = [](const Lost& lost) { fail("other_history: " + lost.text); };
    auto client = Client::open(options);
    if (!client) fail(to_text(client.error()));
    for (std::string line; std::getline(std::cin, line);) {
        if (const auto posted = client->post(line); !posted) fail(to_text(posted.error()));
    }
    return client->close(hours{1}, OnClose::end_session) && all_durable ? 0 : 1;
}
