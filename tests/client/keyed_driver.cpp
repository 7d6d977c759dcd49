// Sends with idempotency keys through the C++ library, for idempotency_test.py. Usage: keyed_driver NODES [KEY_FILE]
//
// Each line of input is a key, a space and a text. The answer is a line with the sequence or the error code.
#include <iostream>

#include "anel/client.hpp"

int main(int count, char** arguments) {
    using namespace anel::client;
    Options options{.nodes = parse_nodes(arguments[1]).value()};
    if (count > 2) options.key_file = arguments[2];
    auto client = Client::open(options).value();
    for (std::string key, text; std::getline(std::cin, key, ' ') && std::getline(std::cin, text);) {
        const auto outcome = client.send(text, std::chrono::hours{1}, key);
        if (const auto* durable = std::get_if<Durable>(&outcome)) std::cout << durable->sequence.value().value;
        else if (const auto* refused = std::get_if<Refused>(&outcome)) std::cout << name_of(refused->code);
        std::cout << std::endl;
    }
    return client.close(std::chrono::hours{1}) ? 0 : 1;
}
