// Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all lines are
// durable.
// Usage: push 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
#include <anel/client.hpp>

#include <chrono>
#include <iostream>
#include <string>

int main(int argc, char** argv) {
    using namespace anel::client;
    using namespace std::chrono;
    if (argc != 3) {
        std::cerr << "usage: push NODES CLIENT_ID <lines\n";
        return 2;
    }
    bool all_durable = true;
    Options options{.nodes = parse_nodes(argv[1]).value(), .client_id = argv[2]};
    options.on_settled = [&](const Settled& settled) {
        if (!std::holds_alternative<Durable>(settled.outcome)) all_durable = false;
    };
    Client client{options};
    for (std::string line; std::getline(std::cin, line);) {
        if (!client.post(line)) return 1;  // for example, the line is too long
    }
    return client.close(hours{1}, OnClose::end_session) && all_durable ? 0 : 1;
}
