// Who a request comes from, for all rules that share a node among its clients and readers.
#pragma once

#include <string>
#include <utility>

namespace anel {

/// All requests with the same key have one sender, whatever their connections and client ids. Without a key, a
/// connection of the client port is one sender. At the feed the sender is the address, because a reader's connection
/// has only one request.
struct Sender {
    std::string name;
    bool is_key = false;
    friend auto operator<=>(const Sender&, const Sender&) = default;

    [[nodiscard]] static Sender with_key(std::string key_name) { return {std::move(key_name), true}; }
    [[nodiscard]] static Sender at(std::string connection_or_address) {
        return {std::move(connection_or_address), false};
    }
};

}  // namespace anel
