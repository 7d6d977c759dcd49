// Identifies the source of a request, for rate limits and fair sharing.
#pragma once

#include <string>
#include <utility>

namespace anel {

/// All requests that use the same key count as one sender, regardless of their connections and client ids. Without
/// keys, each connection to the client port is a sender. Readers on the feed port are grouped by address instead,
/// because each of their connections carries only one request at a time.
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
