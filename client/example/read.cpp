// Prints a ring's messages starting at the oldest one or the given sequence, and waits for more.
// Usage: read 127.0.0.1:7001,127.0.0.1:7002 [SEQUENCE]
// If the ring uses keys, set ANEL_KEY to the key file.
#include <anel/options.hpp>
#include <anel/reader.hpp>

#include <cstdlib>
#include <iostream>

int main(int argc, char** argv) {
    using namespace anel::client;
    if (argc != 2 && argc != 3) {
        std::cerr << "usage: read FEEDS [SEQUENCE]\n";
        return 2;
    }
    ReaderOptions options{.feeds = parse_nodes(argv[1]).value()};
    if (argc == 3) options.start = anel::Sequence{std::stoull(argv[2])};
    if (const char* key = std::getenv("ANEL_KEY"); key != nullptr && *key != 0) options.key_file = key;
    auto reader = Reader::open(options);
    if (!reader) {
        std::cerr << reader.error().text << '\n';
        return 1;
    }
    while (true) {
        const auto next = reader->next(std::chrono::seconds{10});
        if (!next) {
            std::cerr << next.error().text << '\n';  // removed or damaged, for example
            return 1;
        }
        if (const auto& message = *next) std::cout << message->sequence.value << ' ' << message->payload << std::endl;
        else if (const auto error = reader->last_error()) std::cerr << error->text << '\n';
    }
}
