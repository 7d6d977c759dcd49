// Prints a ring's messages starting at the given sequence, and waits for more.
// Usage: read 127.0.0.1:7001,127.0.0.1:7002 SEQUENCE
#include <anel/options.hpp>
#include <anel/reader.hpp>

#include <iostream>

int main(int argc, char** argv) {
    using namespace anel::client;
    if (argc != 3) {
        std::cerr << "usage: read FEEDS SEQUENCE\n";
        return 2;
    }
    const anel::Sequence first{std::stoull(argv[2])};
    auto reader = Reader::open({.feeds = parse_nodes(argv[1]).value(), .start = first}).value();
    while (true) {
        const auto next = reader.next(std::chrono::seconds{10});
        if (!next) {
            std::cerr << next.error().text << '\n';  // removed or damaged, for example
            return 1;
        }
        if (const auto& message = *next) std::cout << message->sequence.value << ' ' << message->payload << std::endl;
        else if (const auto error = reader.last_error()) std::cerr << error->text << '\n';
    }
}
