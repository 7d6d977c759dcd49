// Client keys and their permissions. The key files are in `.anel/clients` in the data folder.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/protocol/certificate.hpp"
#include "ring/core/clients/refusal.hpp"
#include "ring/transport/key_pair.hpp"

namespace anel {

struct KnownClient {
    std::string name;
    ClientRights rights;
    bool only_rotates = false;  ///< it may open and close sessions, and push only the record of an erasure
};
struct ClientKeys {
    bool needed = false;                         ///< authentication is enabled, so every client needs a key
    std::map<std::string, KnownClient> clients;  ///< keyed by public key
    /// The server key pair, which all nodes share and use to authenticate themselves to clients. Unset if
    /// authentication is off or the pair could not be read.
    std::optional<KeyPair> own;
    bool certain = true;   ///< false if we may not be notified of key changes, and must poll for them
    bool complete = true;  ///< if false, some files were unreadable, so an unknown key may be valid
    /// Public keys that allow only status requests. Anyone who can read a node's data folder can use its status key.
    std::set<std::string> status_keys{};
    /// The time at which these keys expire in a replicated ring. The node then rejects all clients, because the keys
    /// may be stale.
    std::optional<std::chrono::steady_clock::time_point> until{};
    std::map<std::uint64_t, std::string> warnings{};  ///< why a replicated node rejects all clients, by node id
    /// Whether a key that is otherwise unknown may rotate the output, because its owner can write to the data folder.
    std::function<bool(const std::string& key)> may_rotate{};

    [[nodiscard]] bool are_stale() const { return until && std::chrono::steady_clock::now() >= *until; }
    /// Returns the key's owner, or null if the key is not authorized for this port.
    [[nodiscard]] const KnownClient* at_client_port(const std::string& key) const;
    [[nodiscard]] const KnownClient* at_feed(const std::string& key) const;
};

/// Returns a rejection if the key does not permit this request.
[[nodiscard]] std::optional<Refusal> refusal_of_name(const KnownClient& client, BytesView request);

inline constexpr const char* keys_are_stale = "this node cannot fetch or store the current client keys";
/// Returns the rejection to send while the keys are stale. Status requests are still allowed.
[[nodiscard]] std::optional<Refusal> refusal_while_stale(BytesView request);

}  // namespace anel
