// Identifies the source of a request, for rate limits and fair sharing.
#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace anel {

/// All requests that use the same key count as one sender, regardless of their connections and client ids. Without
/// keys, each connection to the client port is a sender. Readers on the feed port are grouped by address instead,
/// because each of their connections carries only one request at a time.
struct Sender {
    std::string name;
    bool is_key = false;
    /// The owner of the sender's idempotency keys: the first client id of its key, which a replacement key shares.
    /// Empty without a key.
    std::string first_id{};
    friend auto operator<=>(const Sender&, const Sender&) = default;

    /// The client id under which a key's plain text is stored: its first id, without the `*` of a pattern.
    [[nodiscard]] std::string_view id_for_text() const {
        return std::string_view{first_id}.substr(0, first_id.find('*'));
    }

    /// @param first_id  defaults to the key's name, as the ids of a key do
    [[nodiscard]] static Sender with_key(const std::string& key_name, const std::string& first_id = {}) {
        return {key_name, true, first_id.empty() ? key_name : first_id};
    }
    [[nodiscard]] static Sender at(std::string connection_or_address) {
        return {std::move(connection_or_address), false};
    }
};

}  // namespace anel
